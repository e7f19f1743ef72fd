#pragma once
// The follower's gRPC clients of etcd and of the standby. They implement etcd/follow/interfaces.h.
//
// Blocking. Each object is used by one thread.

#include <string>
#include <string_view>
#include <vector>

#include "etcd/follow/interfaces.h"
#include "net/client/failover_client.h"

namespace quorate::follow {

using namespace etcd::follow;  // NOLINT(google-build-using-namespace): this folder is the I/O of that one

/// The client with failover, with a check of the cluster's id on each new connection.
class ClusterConnection {
 public:
  explicit ClusterConnection(std::vector<client::Endpoint> endpoints);
  ClusterConnection(const ClusterConnection&) = delete;
  ClusterConnection& operator=(const ClusterConnection&) = delete;

  /// From now on, each new connection must lead to this cluster.
  void expect_cluster(std::uint64_t cluster) {
    cluster_ = cluster;
    client_.disconnect_all();
  }
  /// Saves the attempts to log in, which need a quorum even if authentication is disabled. It lasts until a call fails.
  void skip_login() {
    skips_login_ = true;
    client_.disconnect_all();
  }
  void use_next_endpoint() { client_.use_next(); }
  [[nodiscard]] std::uint64_t cluster() const { return cluster_; }
  [[nodiscard]] const std::vector<client::Endpoint>& endpoints() const { return endpoints_; }
  /// A slow call, such as HashKV, has a timeout of minutes instead of seconds.
  [[nodiscard]] Result<std::string> call(std::string_view path, std::string_view request, bool is_slow = false);
  /// The endpoint of the last call, if that succeeded.
  [[nodiscard]] const client::Endpoint& endpoint() const { return endpoints_[client_.position()]; }

 private:
  /// Connects to endpoint().
  [[nodiscard]] Result<client::FailoverClient::Connection> connect() const;

  std::vector<client::Endpoint> endpoints_;
  std::uint64_t cluster_ = 0;  ///< 0: any
  bool skips_login_ = false;
  client::FailoverClient client_;  ///< has `endpoints_`, in the same order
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
  Result<EtcdSetup> setup() override;
  Result<LocalStatus> local_status() override;
  void use_next_member() override { connection_.use_next_endpoint(); }
  Status send(const Member& to, const RaftMessage& message) override;
  Status add_member(const std::string& peer_url, bool is_learner) override;
  Status remove_member(std::uint64_t id) override;
  Result<std::vector<etcd::store::Alarm>> alarms() override;
  Status set_alarm(etcd::store::Alarm alarm, bool is_active) override;
  Process probe(const std::string& peer_url) override;

  void expect_cluster(std::uint64_t cluster) { connection_.expect_cluster(cluster); }
  [[nodiscard]] const client::Endpoint& endpoint() const { return connection_.endpoint(); }
  /// False if the last status() came from etcd 3.4, which does not tell its auth revision.
  [[nodiscard]] bool has_auth_revision() const { return !version_.empty() && !version_.starts_with("3.4."); }

 private:
  ClusterConnection connection_;
  const client::Security peer_security_;
  std::string version_;
};

class StandbyClient final : public StandbyCluster {
 public:
  /// `etcd` is the client that this one is compared with, or null. `security` is for the members' client URLs.
  StandbyClient(std::vector<client::Endpoint> endpoints, const EtcdClient* etcd, client::Security security = {})
      : connection_(std::move(endpoints)), etcd_(etcd), security_(std::move(security)) {
    security_.login = connection_.endpoint().login;
    security_.operator_login = connection_.endpoint().operator_login;
  }

  Result<Hash> hash(std::int64_t revision) override;
  Result<std::vector<Key>> read_keys(const std::string& from, std::int64_t revision) override;
  Result<std::set<std::string>> list_leases_and_users() override;
  Result<etcd::StandbyStatus> write(std::span<const etcd::store::StandbyCommand> commands) override;
  void pause() override;
  Result<std::vector<Member>> members(bool probes_urls) override;
  Status write_through(const std::string& client_url) override;

 private:
  [[nodiscard]] ClientUrl probe(const std::string& url, const client::Endpoint& member) const;

  ClusterConnection connection_;
  const EtcdClient* etcd_;
  client::Security security_;
  std::uint64_t cluster_ = 0;  ///< set by members()
};

}  // namespace quorate::follow
