#pragma once
// Settings of the znode service of one group.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "base/cost_meter.h"
#include "base/keyed_hash.h"
#include "env/entropy.h"
#include "service/cluster_members.h"
#include "service/service_config.h"
#include "zookeeper/tree/quotas.h"

namespace quorate::zookeeper {

struct AuditedWrite;  // audit/audited_write.h

struct ZnodeConfig : service::ServiceConfig {
  env::Entropy* entropy = nullptr;  ///< required; generates the session passwords, which must be unguessable
  /// The key for hashing names and paths. A server uses a random key, so that clients cannot provoke hash collisions.
  HashKey hash_key{};
  /// Clients get a session timeout between these two.
  std::chrono::milliseconds min_session_timeout = std::chrono::seconds(4);
  std::chrono::milliseconds max_session_timeout = std::chrono::seconds(40);
  /// While no leader is known, a connecting client is disconnected after this time, and tries another server. This is
  /// long enough to cover a leader election. With a leader, opening a session may take as long as a write.
  Duration time_to_connect = std::chrono::seconds(2);
  /// After this time without a leader, the server accepts read-only clients. Duration::max(): never.
  Duration read_only_after = Duration::max();
  /// This server's client address, "host:port", for /zookeeper/config. If empty, this server never updates that znode.
  std::string client_address{};
  /// If false, `client_address` is added to /zookeeper/config only if other servers' client addresses are listed there.
  /// Once that znode lists any client address, clients such as Curator use only the listed servers.
  bool announces_client_address = true;
  /// Returns ZooKeeper's server id of the member with this address, for /zookeeper/config. If the function is null or
  /// returns nothing, the member keeps its id or gets a free one.
  std::function<std::optional<std::uint64_t>(NodeId member, const std::string& address)> find_server_id{};
  /// The client addresses from the `server.N` lines of zoo.cfg, by peer address. This lets /zookeeper/config list them
  /// before those servers start.
  std::map<std::string, std::string, std::less<>> client_addresses{};
  /// The election ports from the server lines, by peer address. They only appear in /zookeeper/config.
  std::map<std::string, std::string, std::less<>> election_ports{};
  /// ZooKeeper's standaloneEnabled=false: /zookeeper/config also lists a single server, so `reconfig` can grow a
  /// cluster of one, or shrink a cluster to one.
  bool lists_single_server = false;
  std::size_t max_pending_per_connection = 1000;                ///< see ZnodeConnection::is_full()
  Duration container_check_interval = std::chrono::minutes(1);  ///< time between scans for empty containers
  std::size_t max_deleted_containers = 10'000;                  ///< maximum deletions per scan
  std::chrono::milliseconds unused_container_time{};  ///< lifetime of a container that never had a child; 0: no limit
  /// Each client read waits for a ReadIndex, as `sync` does, so it sees every previously acknowledged write.
  bool linearizable_reads = false;
  /// How many times in a row the store may postpone its write to the storage engine while the same znodes keep
  /// changing. That coalesces their updates into one write. It is safe, because the changes are in the log.
  std::uint32_t max_deferred_saves = 0;
  /// Performs the membership changes of `reconfig`; null if that is disabled.
  service::ClusterMembers* members = nullptr;
  /// The next three fields are ZooKeeper's extendedTypesEnabled, enforceQuota and skipACL. The leader's values apply to
  /// all servers.
  bool allows_ttl = true;
  bool enforces_quota = false;
  bool skips_acl = false;
  Cost command_budget = kDefaultCommandBudget;
  /// Null if the audit log is disabled. A write may have no events.
  std::function<void(const AuditedWrite&)> on_audit{};
  /// Called on the leader when a subtree exceeds its soft quota.
  std::function<void(const tree::ExceededQuota&)> on_quota_exceeded{};
};

}  // namespace quorate::zookeeper
