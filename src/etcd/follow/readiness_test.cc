#include "etcd/follow/readiness.h"

#include <gtest/gtest.h>

#include "etcd/follow/world_for_test.h"

namespace quorate::etcd::follow::test {
namespace {

std::string findings_of(World& world, bool removes_quorum = true) {
  const Readiness readiness = check_readiness(world.etcd, &world.standby, removes_quorum).value();
  std::vector<std::string> names;
  for (const Readiness::Finding& finding : readiness.findings) {
    names.emplace_back(finding.name);
  }
  return quorate::join(names, " ");
}

TEST(Readiness, FindsWhatWouldFailLoseDataOrWeakenSecurity) {
  const Case cases[] = {
      {"healthy clusters", unchanged, ""},
      {"an unchecked endpoint", [](World& w) { w.etcd.config.unchecked_endpoints = {"a"}; }, "unchecked"},
      {"v2 keys", [](World& w) { w.etcd.config.may_have_v2_keys = true; }, "v2-data"},
      {"an old etcd without auth", [](World& w) { w.etcd.config.version = "3.5.9"; }, ""},
      {"an old etcd with auth", [](World& w) { w.etcd.config = {.version = "3.5.9", .has_auth = true}; },
       "auth-bypass stricter-rights"},
      {"a new etcd with auth", [](World& w) { w.etcd.config.has_auth = true; }, ""},
      {"a silent voter", [](World& w) { w.etcd.processes["http://c"] = Process::silent; }, "etcd-member"},
      {"a silent learner", [](World& w) { w.etcd.processes[kLearnerUrl] = Process::silent; }, ""},
      {"a member of the standby is down", [](World& w) { w.standby.member.error = "down"; }, "standby-member"},
      {"both need TLS", [](World& w) { w.etcd.config.needs_tls = true; }, ""},
      {"neither needs TLS", [](World& w) { w.standby.member.accepts_plaintext = true; }, ""},
      {"only etcd needs TLS", [](World& w) { w.etcd.config.needs_tls = w.standby.member.accepts_plaintext = true; },
       "weaker-tls"},
      {"one of two members needs no certificate",
       [](World& w) { w.etcd.config.needs_client_certificate = w.standby.member.needs_client_certificate = true; },
       "weaker-tls"},
      {"just enough space", [](World& w) { w.standby.member.free_bytes = 26; }, ""},
      {"too little space", [](World& w) { w.standby.member.free_bytes = 25; }, "space"},
      {"a URL cannot be opened", [](World& w) { w.standby.member.errors = {"http://x"}; }, "listen-url"},
      {"a bad certificate", [](World& w) { w.standby.member.client_urls[0].certificate_error = "expired"; },
       "certificate"},
      {"another program has the URL", [](World& w) { w.standby.member.client_urls[0].server = UrlServer::other; },
       "client-url"},
      {"the URL is unreachable", [](World& w) { w.standby.member.client_urls[0].server = UrlServer::unreachable; },
       "client-url"},
      {"etcd has the URL", [](World& w) { w.standby.member.client_urls[0].server = UrlServer::etcd; }, "supervisor"},
      {"a port is in use", [](World& w) { w.standby.member.busy_urls = {"http://q:2379"}; },
       "address-in-use supervisor"},
      {"a port is in use by etcd",
       [](World& w) {
         w.standby.member.busy_urls = {"http://q:2379"};
         w.standby.member.client_urls[0].server = UrlServer::etcd;
       },
       "supervisor"},
  };
  for (const Case& row : cases) {
    World world;
    row.prepare(world);
    EXPECT_EQ(findings_of(world), row.expected) << row.description;
  }
}

TEST(Readiness, AnAdvertisedUrlNeedsAListener) {
  const struct {
    const char* listener;
    const char* advertised;
    bool is_served;
  } cases[] = {
      {"http://10.0.0.1:1", "http://10.0.0.1:1", true},  {"http://10.0.0.1:1", "http://10.0.0.2:1", false},
      {"http://10.0.0.1:1", "http://10.0.0.1:2", false}, {"http://10.0.0.1:1", "https://10.0.0.1:1", false},
      {"http://10.0.0.1:1", "http://name:1", true},      {"http://0.0.0.0:1", "http://10.0.0.1:1", true},
  };
  for (const auto& [listener, advertised, is_served] : cases) {
    World world;
    world.standby.member.listen_urls = {listener};
    world.standby.member.client_urls[0].url = advertised;
    EXPECT_EQ(findings_of(world), is_served ? "" : "client-url") << listener << " for " << advertised;
  }
}

TEST(Readiness, WithoutTheQuorumFenceEtcdMustStayStoppedButMayLackAMember) {
  World world;
  world.etcd.processes["http://c"] = Process::stopped;
  EXPECT_EQ(findings_of(world, /*removes_quorum=*/false), "supervisor");
}

TEST(Readiness, EtcdCanBeCheckedBeforeThereIsAStandby) {
  FakeEtcd etcd;
  etcd.config.may_have_v2_keys = true;
  EXPECT_EQ(check_readiness(etcd, nullptr, true).value().findings.size(), 1U);
}

TEST(Readiness, AFindingMustBeAcceptableAndAccepted) {
  const Readiness acceptable{.findings = {{.name = "space", .text = ""}}};
  const Readiness unacceptable{.findings = {{.name = "etcd-member", .text = ""}}};
  EXPECT_TRUE(acceptable.verdict({"space"}));
  EXPECT_FALSE(acceptable.verdict({"v2-data"}));
  EXPECT_FALSE(unacceptable.verdict({"etcd-member"}));
}

TEST(Readiness, TheFenceNeedsAStandbyThatCanTakeOver) {
  const Case cases[] = {
      {"a healthy standby", unchanged, "ok"},
      {"another seed", [](World& w) { ++w.standby.state.learner; }, "error: the standby was given up"},
      {"abandoned", [](World& w) { w.standby.state.phase = Phase::abandoned; }, "error: the standby was given up"},
      {"a difference", [](World& w) { w.standby.state.difference = "a key"; }, "error: the standby differs"},
      {"over its quota", [](World& w) { w.standby.state.is_over_quota = true; }, "error: the data exceeds"},
      {"an alarm", [](World& w) { w.standby.state.alarms = {kNoSpace}; }, "error: etcd has an active alarm"},
      {"the fence itself",
       [](World& w) {
         w.standby.state.alarms = {fence_of(kLearner)};
         w.standby.state.fence_index = 10;
       },
       "ok"},
  };
  for (const Case& row : cases) {
    World world;
    row.prepare(world);
    EXPECT_TRUE(has_outcome(check_before_fence(world.standby.state, kLearner), row.expected)) << row.description;
  }
}

}  // namespace
}  // namespace quorate::etcd::follow::test
