#pragma once
// The methods of etcd's API, one row for each: path, kind, and the method id.
//
// Invariant: a method that is not in the table does not exist for clients.

#include <array>
#include <cstdint>
#include <span>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "etcd/api/call_times.h"
#include "net/rpc/server.h"

namespace quorate::etcd {

enum class MethodId : std::uint32_t {
  range,
  range_stream,
  put,
  delete_range,
  txn,
  compact,
  watch,
  lease_grant,
  lease_revoke,
  lease_keep_alive,
  lease_time_to_live,
  lease_leases,
  member_list,
  member_add,
  member_remove,
  member_update,
  member_promote,
  membership_describe,
  membership_add_learner,
  membership_set,
  alarm,
  status,
  defragment,
  hash,
  hash_kv,
  snapshot,
  move_leader,
  auth_enable,
  auth_disable,
  auth_status,
  authenticate,
  user_add,
  user_get,
  user_list,
  user_delete,
  user_change_password,
  user_grant_role,
  user_revoke_role,
  role_add,
  role_get,
  role_list,
  role_delete,
  role_grant_permission,
  role_revoke_permission,
  downgrade,
  health_check,
  health_watch,
  health_list,
  lock,
  unlock,
  campaign,
  proclaim,
  leader,
  observe,
  resign,
};

/// Number of calls and results of a method, for metrics. `handled` is indexed by gRPC code.
struct MethodStats {
  std::string_view service;  ///< "etcdserverpb.KV"
  std::string_view method;   ///< "Put"
  std::string_view type;     ///< "unary", "server_stream", "bidi_stream"
  std::uint64_t started = 0;
  std::uint64_t received = 0;
  std::uint64_t sent = 0;
  std::array<std::uint64_t, 17> handled{};
  Histogram times{kHandlingBounds};         ///< of all calls, from their headers to their end
  TimesBySuccess requests{kLatencyBounds};  ///< of requests that the service answered
};

class Methods {
 public:
  Methods();
  Methods(const Methods&) = delete;
  Methods& operator=(const Methods&) = delete;

  [[nodiscard]] const rpc::Method* find(std::string_view path) const;
  [[nodiscard]] bool serves(std::string_view service) const;

  [[nodiscard]] static MethodId id_of(const rpc::Method& method);
  [[nodiscard]] MethodStats& stats_of(const rpc::Method& method) { return stats_[method.id]; }
  [[nodiscard]] std::span<const MethodStats> stats() const { return stats_; }

 private:
  std::vector<rpc::Method> methods_;  ///< Method::id is the row's index
  std::vector<MethodStats> stats_;    ///< by row
  std::unordered_map<std::string_view, const rpc::Method*> by_path_;
};

}  // namespace quorate::etcd
