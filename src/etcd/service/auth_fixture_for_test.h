#pragma once
// A cluster with the users root and u. The role r lets u read and write the key "a". Authentication is still off.
// Owned by a test.

#include <string>

#include <gtest/gtest.h>

#include "etcd/service/cluster_for_test.h"

namespace quorate::etcd::test {

class AuthFixture : public ::testing::Test {
 protected:
  explicit AuthFixture(const KvConfig& config = {}) : cluster(3, config) {
    cluster.elect(1);
    for (auto& node : cluster.nodes) {
      node->service->publish_member(Buffer(), cluster.loop.now() + std::chrono::seconds(5), to());
      EXPECT_EQ(result(), store::Failure::none);
    }
    cluster.settle();
    EXPECT_EQ(cluster[1].known_cluster_version, kNewestVersion);
    manage(auth::Operation::user_add, {.name = "root"});
    manage(auth::Operation::user_grant_role, {.name = "root", .role = "root"});
    manage(auth::Operation::user_add, {.name = "u"});
    manage(auth::Operation::role_add, {.name = "r"});
    manage(auth::Operation::user_grant_role, {.name = "u", .role = "r"});
    permit("a");
  }

  [[nodiscard]] Client client(int node, std::string_view user) {
    return {cluster.loop.now() + std::chrono::seconds(5), Buffer::copy_of(user),
            cluster[node].store->auth().revision()};
  }
  void on_response(std::uint64_t, const service::Response& response) {
    ++responses;
    refusals += response.outcome == service::Outcome::failed ? 1 : 0;
    last = response;
  }
  service::ResponseCallback to() { return service::ResponseCallback::to<&AuthFixture::on_response>(this); }
  /// Advances time until the last request completes.
  store::Failure result() {
    const int before = responses;
    for (int i = 0; i < 100 && responses == before; ++i) {
      cluster.loop.pass(std::chrono::milliseconds(1));
      cluster.commit();
    }
    EXPECT_EQ(responses, before + 1);
    return last.failure.as<store::Failure>();
  }
  void manage(auth::Operation operation, const auth::Request& request) {
    cluster[1].service->auth(operation, request, client(1, "root"), to());
    EXPECT_EQ(result(), store::Failure::none);
  }
  void permit(const std::string& key, std::int32_t type = auth::Permission::read_write) {
    manage(auth::Operation::role_grant_permission,
           {.name = "r", .has_permission = true, .permission = {type, key, {}}});
  }
  store::Failure range(int node, std::string_view key, const Client& by) {
    cluster[node].service->range(wire::encode_request(wire::RangeRequest{.key = key}), by, to());
    return result();
  }

  Cluster cluster;
  int responses = 0;
  int refusals = 0;
  service::Response last;
};

}  // namespace quorate::etcd::test
