#pragma once
// The follower's gRPC clients of etcd and of the standby. They implement etcd/follow/interfaces.h.
//
// Blocking. Each object is used by one thread.

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "etcd/follow/interfaces.h"
#include "net/client/rpc_client.h"

namespace quorate::follow {

using namespace etcd::follow;  // NOLINT(google-build-using-namespace): this folder is the I/O of that one

/// Keeps a connection to one of a cluster's endpoints, and moves to the next after a failure.
class ClusterConnection {
 public:
  explicit ClusterConnection(std::vector<client::Endpoint> endpoints) : endpoints_(std::move(endpoints)) {}

  /// From now on, each new connection must lead to this cluster.
  void expect_cluster(std::uint64_t cluster) {
    cluster_ = cluster;
    client_.reset();
  }
  /// A slow call, such as HashKV, has a timeout of minutes instead of seconds.
  [[nodiscard]] Result<std::string> call(std::string_view path, std::string_view request, bool is_slow = false);
  /// The endpoint of the last call, if that succeeded.
  [[nodiscard]] const client::Endpoint& endpoint() const { return endpoints_[current_]; }

 private:
  [[nodiscard]] Status connect();

  std::vector<client::Endpoint> endpoints_;
  std::size_t current_ = 0;
  std::uint64_t cluster_ = 0;  ///< 0: any
  std::unique_ptr<client::RpcClient> client_;
};

class EtcdClient final : public Etcd {
 public:
  EtcdClient(std::vector<client::Endpoint> endpoints, client::Security peer_security)
      : connection_(std::move(endpoints)), peer_security_(std::move(peer_security)) {}

  Result<Hash> hash(std::int64_t revision) override;
  Result<std::vector<Key>> read_keys(const std::string& from, std::int64_t revision) override;
  Result<std::set<std::string>> list_leases_and_users() override;
  Result<EtcdStatus> status() override;
  Result<std::vector<Member>> members() override;
  Status add_learner(const std::string& peer_url) override;
  Status remove_member(std::uint64_t id) override;
  Result<std::vector<etcd::store::Alarm>> alarms() override;
  Status set_alarm(etcd::store::Alarm alarm, bool is_active) override;
  Process probe(const std::string& peer_url) override;

  void expect_cluster(std::uint64_t cluster) { connection_.expect_cluster(cluster); }
  [[nodiscard]] const client::Endpoint& endpoint() const { return connection_.endpoint(); }
  /// False if the last status() came from etcd 3.4, which does not tell its auth revision.
  [[nodiscard]] bool has_auth_revision() const { return has_auth_revision_; }

 private:
  ClusterConnection connection_;
  const client::Security peer_security_;
  bool has_auth_revision_ = false;
};

class StandbyClient final : public StandbyCluster {
 public:
  /// `etcd` is the client that this one is compared with, or null.
  StandbyClient(std::vector<client::Endpoint> endpoints, const EtcdClient* etcd)
      : connection_(std::move(endpoints)), etcd_(etcd) {}

  Result<Hash> hash(std::int64_t revision) override;
  Result<std::vector<Key>> read_keys(const std::string& from, std::int64_t revision) override;
  Result<std::set<std::string>> list_leases_and_users() override;
  Result<etcd::StandbyStatus> write(std::span<const etcd::store::StandbyCommand> commands) override;
  void pause() override;

 private:
  ClusterConnection connection_;
  const EtcdClient* etcd_;
};

}  // namespace quorate::follow
