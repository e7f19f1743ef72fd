#include "etcd/http/http_endpoints.h"

#include <gtest/gtest.h>

#include "etcd/service/fake_service_for_test.h"
#include "net/rpc/service_for_test.h"

namespace quorate::etcd::http {
namespace {

using service::Outcome;

using Responder = rpc::testing::TestResponder;

class HttpEndpointsTest : public ::testing::Test {
 protected:
  HttpEndpointsTest()
      : pages(std::make_unique<HttpEndpoints>(
            service, time, [] { return std::string("up 1\n"); }, Versions{"3.7.3", "3.7.0", "3.7.0"})) {
    service.core.leader = NodeId(1);
  }
  std::shared_ptr<Responder> send_request(std::string_view target, std::string_view method = "GET") {
    auto responder = std::make_shared<Responder>();
    pages->on_request({.method = std::string(method), .target = std::string(target)}, responder);
    return responder;
  }

  testing::FakeTime time;
  testing::FakeService service;
  std::unique_ptr<HttpEndpoints> pages;
};

TEST_F(HttpEndpointsTest, HealthReadsThroughTheService) {
  const auto page = send_request("/health");
  EXPECT_EQ(page->response_count, 0);
  ASSERT_EQ(service.submitted.size(), 1U);
  EXPECT_EQ(service.submitted[0].request, std::string_view("\x0A\x06health\x18\x01"));
  service.respond(0, {});
  EXPECT_EQ(page->response.status, 200);
  EXPECT_EQ(page->response.body, R"({"health":"true","reason":""})");
  const auto failing = send_request("/health?serializable=true");
  EXPECT_EQ(service.submitted[1].request, std::string_view("\x0A\x06health\x18\x01\x38\x01"));
  service.respond(1, {.outcome = Outcome::timed_out});
  EXPECT_EQ(failing->response.status, 503);
  EXPECT_EQ(failing->response.body,
            "{\"health\":\"false\",\"reason\":\"RANGE ERROR:etcdserver: request timed out\"}\n");
}

TEST_F(HttpEndpointsTest, HealthNamesAlarmsAndTheMissingLeader) {
  service.fake_store.alarms_now = {{1, 1}};
  EXPECT_EQ(send_request("/health")->response.body, "{\"health\":\"false\",\"reason\":\"ALARM NOSPACE\"}\n");
  EXPECT_EQ(send_request("/health?exclude=NOSPACE")->response_count, 0);  // continues with a read
  service.fake_store.alarms_now = {{1, 1}, {2, 2}};
  EXPECT_EQ(send_request("/health?exclude=NOSPACE")->response.body,
            "{\"health\":\"false\",\"reason\":\"ALARM CORRUPT\"}\n");
  service.fake_store.alarms_now = {};
  service.core.leader = NodeId();
  EXPECT_EQ(send_request("/health")->response.body, "{\"health\":\"false\",\"reason\":\"RAFT NO LEADER\"}\n");
  const std::size_t before = service.submitted.size();
  send_request("/health?serializable=true");
  EXPECT_EQ(service.submitted.size(), before + 1);
  service.core.loss.kind = consensus::Loss::Kind::promises;
  EXPECT_EQ(send_request("/health?serializable=true")->response.body,
            "{\"health\":\"false\",\"reason\":\"LOG DAMAGED: WAITING FOR REPAIR FROM PEERS\"}\n");
}

TEST_F(HttpEndpointsTest, ReadinessListsItsChecks) {
  const auto page = send_request("/readyz?verbose");
  service.respond(0, {});
  EXPECT_EQ(page->response_count, 0);
  ASSERT_EQ(service.submitted.size(), 2U);
  service.respond(1, {});
  EXPECT_EQ(page->response.body,
            "[+]data_corruption ok\n[+]serializable_read ok\n[+]linearizable_read ok\n[+]non_learner ok\nok\n");
  const auto failing = send_request("/readyz");
  service.respond(2, {});
  service.respond(3, {.outcome = Outcome::no_leader});
  EXPECT_EQ(failing->response.status, 503);
  EXPECT_NE(failing->response.body.find("[-]linearizable_read failed: etcdserver: no leader\n"), std::string::npos);
  const auto excluded = send_request("/readyz?exclude=linearizable_read&exclude=serializable_read");
  EXPECT_EQ(excluded->response.body, "ok\n");
  service.fake_store.alarms_now = {{1, 2}};
  EXPECT_EQ(send_request("/readyz/data_corruption")->response.status, 503);
  EXPECT_EQ(send_request("/readyz/non_learner")->response.body, "ok\n");
  EXPECT_EQ(send_request("/readyz/nothing")->response.status, 404);
}

TEST_F(HttpEndpointsTest, AnotherServiceCountsOnlyForReadiness) {
  pages->check_services([] { return std::vector<ServiceCheck>{{"tree", "no leader"}, {"counter", ""}}; });
  const std::string without_reads = "/readyz?verbose&exclude=linearizable_read&exclude=serializable_read";
  EXPECT_EQ(send_request(without_reads)->response.status, 503);
  EXPECT_TRUE(send_request(without_reads)->response.body.ends_with("[-]tree failed: no leader\n[+]counter ok\n"));
  EXPECT_EQ(send_request(without_reads + "&exclude=tree")->response.status, 200);
  EXPECT_EQ(send_request("/readyz/tree")->response.status, 503);
  EXPECT_EQ(send_request("/readyz/counter")->response.body, "ok\n");
  const auto alive = send_request("/livez");
  service.respond(0, {});
  EXPECT_EQ(alive->response.status, 200);
}

TEST_F(HttpEndpointsTest, ALearnerIsAliveButNotReady) {
  service.learns = true;
  EXPECT_EQ(send_request("/readyz/non_learner")->response.body, "[-]non_learner failed: not supported for learner\n");
  const auto ready = send_request("/readyz");
  service.respond(0, {});
  service.respond(1, {});
  EXPECT_EQ(ready->response.status, 503);
  const auto alive = send_request("/livez");
  service.respond(2, {});
  EXPECT_EQ(alive->response.status, 200);
}

TEST_F(HttpEndpointsTest, LivenessNeedsNoLeader) {
  service.core.leader = NodeId();
  const auto page = send_request("/livez");
  ASSERT_EQ(service.submitted.size(), 1U);
  service.respond(0, {});
  EXPECT_EQ(page->response.status, 200);
  EXPECT_EQ(page->response.body, "ok\n");
  EXPECT_EQ(send_request("/livez/linearizable_read")->response.status, 404);
}

TEST_F(HttpEndpointsTest, AMemberThatHasNotCaughtUpIsAliveButNotReady) {
  service.core.leader = NodeId();
  service.catch_up = Outcome::waits_for_leader;
  EXPECT_EQ(send_request("/livez")->response.body, "ok\n");
  EXPECT_EQ(send_request("/health?serializable=true")->response.status, 200);
  EXPECT_EQ(send_request("/health")->response.status, 503);
  const auto ready = send_request("/readyz");
  ASSERT_EQ(service.submitted.size(), 1U);
  service.respond(0, {.outcome = Outcome::timed_out});
  EXPECT_EQ(
      ready->response.body,
      "[+]data_corruption ok\n[+]serializable_read ok\n[-]linearizable_read failed: etcdserver: request timed out\n"
      "[+]non_learner ok\n")
      << "as etcd's";
}

TEST_F(HttpEndpointsTest, ServesVersionsAndMetrics) {
  EXPECT_EQ(send_request("/version")->response.body,
            R"({"etcdserver":"3.7.3","etcdcluster":"3.7.0","storage":"3.7.0","quorate":"1"})");
  EXPECT_EQ(send_request("/version")->response.content_type, "application/json");
  EXPECT_EQ(send_request("/metrics")->response.body, "up 1\n");
}

TEST_F(HttpEndpointsTest, ServesDebugPagesOnlyWhereAskedFor) {
  EXPECT_EQ(send_request("/debug/vars")->response.status, 404);
  pages->serve_vars([] { return std::string("{}"); });
  EXPECT_EQ(send_request("/debug/vars")->response.body, "{}");
  EXPECT_EQ(send_request("/debug/pprof/")->response.status, 404);
  pages->serve_profiles();
  EXPECT_EQ(send_request("/debug/pprof/profile?seconds=1")->response.status, 501);
  EXPECT_EQ(send_request("/debug/other")->response.status, 404);
}

TEST_F(HttpEndpointsTest, RefusesOtherMethodsAndPages) {
  const auto post = send_request("/health", "POST");
  EXPECT_EQ(post->response.status, 405);
  EXPECT_EQ(post->response.headers.at(0), (std::pair<std::string, std::string>("Allow", "GET")));
  EXPECT_EQ(send_request("/nothing")->response.status, 404);
  EXPECT_EQ(send_request("/v3/kv/range", "POST")->response.status, 404);
}

TEST_F(HttpEndpointsTest, ProbesShareOnlyAReadThatBeganAfterThem) {
  const auto first = send_request("/health");
  std::vector<std::shared_ptr<Responder>> later;
  for (int i = 0; i < 1000; ++i) {
    later.push_back(send_request("/health"));
  }
  service.respond(0, {});
  EXPECT_EQ(first->response_count, 1);
  EXPECT_EQ(later.front()->response_count, 0);
  ASSERT_EQ(service.submitted.size(), 2U);
  service.respond(1, {});
  for (const std::shared_ptr<Responder>& probe : later) {
    EXPECT_TRUE(probe->response_count == 1 && probe->response.status == 200);
  }
  EXPECT_EQ(service.submitted.size(), 2U);
}

TEST_F(HttpEndpointsTest, AProbeWaitsForOneTimeoutAtMost) {
  send_request("/health");
  const auto later = send_request("/health");
  service.respond(0, {.outcome = Outcome::timed_out});
  EXPECT_EQ(later->response.status, 503);
}

TEST_F(HttpEndpointsTest, ForgetsAProbeWhoseClientLeftAndAbandonsItsReadAtTheEnd) {
  const auto gone = send_request("/health");
  const auto waiting = send_request("/health");
  gone->producer->on_client_gone();
  EXPECT_EQ(gone.use_count(), 1);
  pages.reset();
  EXPECT_EQ(waiting->producer, nullptr);
  EXPECT_EQ(service.abandoned.size(), 1U);
}

TEST(Target, IsSplitIntoPathAndQuery) {
  const quorate::http::Target target = quorate::http::parse_target("/a%2Fb?x=1&flag&y=a+b%21&x=2&&=");
  EXPECT_EQ(target.path, "/a/b");
  EXPECT_TRUE(target.has("flag"));
  EXPECT_TRUE(target.has_value("x", "1") && target.has_value("x", "2"));
  EXPECT_TRUE(target.has_value("y", "a b!"));
  EXPECT_FALSE(target.is_true("flag"));
  EXPECT_EQ(quorate::http::parse_target("/%zz%4").path, "/%zz%4");
}

}  // namespace
}  // namespace quorate::etcd::http
