#include "etcd/api/methods.h"

#include <algorithm>

namespace quorate::etcd {
namespace {

enum class Kind : std::uint8_t { unary, server_stream, both_stream };

struct Row {
  std::string_view path;
  MethodId id;
  Kind kind = Kind::unary;
  bool may_last = false;  ///< see rpc::Method
};

constexpr Row kRows[] = {
    {"/etcdserverpb.KV/Range", MethodId::range},
    {"/etcdserverpb.KV/RangeStream", MethodId::range_stream, Kind::server_stream},
    {"/etcdserverpb.KV/Put", MethodId::put},
    {"/etcdserverpb.KV/DeleteRange", MethodId::delete_range},
    {"/etcdserverpb.KV/Txn", MethodId::txn},
    {"/etcdserverpb.KV/Compact", MethodId::compact},
    {"/etcdserverpb.Watch/Watch", MethodId::watch, Kind::both_stream},
    {"/etcdserverpb.Lease/LeaseGrant", MethodId::lease_grant},
    {"/etcdserverpb.Lease/LeaseRevoke", MethodId::lease_revoke},
    {"/etcdserverpb.Lease/LeaseKeepAlive", MethodId::lease_keep_alive, Kind::both_stream},
    {"/etcdserverpb.Lease/LeaseTimeToLive", MethodId::lease_time_to_live},
    {"/etcdserverpb.Lease/LeaseLeases", MethodId::lease_leases},
    {"/etcdserverpb.Cluster/MemberList", MethodId::member_list},
    {"/etcdserverpb.Cluster/MemberAdd", MethodId::member_add},
    {"/etcdserverpb.Cluster/MemberRemove", MethodId::member_remove},
    {"/etcdserverpb.Cluster/MemberUpdate", MethodId::member_update},
    {"/etcdserverpb.Cluster/MemberPromote", MethodId::member_promote},
    {"/quorate.v1.Membership/Describe", MethodId::membership_describe},
    {"/quorate.v1.Membership/AddLearner", MethodId::membership_add_learner},
    {"/quorate.v1.Membership/Set", MethodId::membership_set},
    {"/etcdserverpb.Maintenance/Alarm", MethodId::alarm},
    {"/etcdserverpb.Maintenance/Status", MethodId::status},
    {"/etcdserverpb.Maintenance/Defragment", MethodId::defragment},
    {"/etcdserverpb.Maintenance/Hash", MethodId::hash},
    {"/etcdserverpb.Maintenance/HashKV", MethodId::hash_kv},
    {"/etcdserverpb.Maintenance/Snapshot", MethodId::snapshot, Kind::server_stream},
    {"/etcdserverpb.Maintenance/MoveLeader", MethodId::move_leader},
    {"/etcdserverpb.Maintenance/Downgrade", MethodId::downgrade},
    {"/grpc.health.v1.Health/Check", MethodId::health_check},
    {"/grpc.health.v1.Health/Watch", MethodId::health_watch, Kind::server_stream, true},
    {"/etcdserverpb.Auth/AuthEnable", MethodId::auth_enable},
    {"/etcdserverpb.Auth/AuthDisable", MethodId::auth_disable},
    {"/etcdserverpb.Auth/AuthStatus", MethodId::auth_status},
    {"/etcdserverpb.Auth/Authenticate", MethodId::authenticate},
    {"/etcdserverpb.Auth/UserAdd", MethodId::user_add},
    {"/etcdserverpb.Auth/UserGet", MethodId::user_get},
    {"/etcdserverpb.Auth/UserList", MethodId::user_list},
    {"/etcdserverpb.Auth/UserDelete", MethodId::user_delete},
    {"/etcdserverpb.Auth/UserChangePassword", MethodId::user_change_password},
    {"/etcdserverpb.Auth/UserGrantRole", MethodId::user_grant_role},
    {"/etcdserverpb.Auth/UserRevokeRole", MethodId::user_revoke_role},
    {"/etcdserverpb.Auth/RoleAdd", MethodId::role_add},
    {"/etcdserverpb.Auth/RoleGet", MethodId::role_get},
    {"/etcdserverpb.Auth/RoleList", MethodId::role_list},
    {"/etcdserverpb.Auth/RoleDelete", MethodId::role_delete},
    {"/etcdserverpb.Auth/RoleGrantPermission", MethodId::role_grant_permission},
    {"/etcdserverpb.Auth/RoleRevokePermission", MethodId::role_revoke_permission},
    {"/grpc.health.v1.Health/List", MethodId::health_list},
    {"/v3lockpb.Lock/Lock", MethodId::lock, Kind::unary, true},
    {"/v3lockpb.Lock/Unlock", MethodId::unlock},
    {"/v3electionpb.Election/Campaign", MethodId::campaign, Kind::unary, true},
    {"/v3electionpb.Election/Proclaim", MethodId::proclaim},
    {"/v3electionpb.Election/Leader", MethodId::leader},
    {"/v3electionpb.Election/Observe", MethodId::observe, Kind::server_stream, true},
    {"/v3electionpb.Election/Resign", MethodId::resign},
};

std::string_view type_name(Kind kind) {
  switch (kind) {
    case Kind::unary: return "unary";
    case Kind::server_stream: return "server_stream";
    case Kind::both_stream: break;
  }
  return "bidi_stream";
}

std::string_view service_of(std::string_view path) { return path.substr(1, path.rfind('/') - 1); }

}  // namespace

Methods::Methods() {
  methods_.reserve(std::size(kRows));  // by_path_ points into it
  for (const Row& row : kRows) {
    methods_.push_back({.path = std::string(row.path),
                        .client_streams = row.kind == Kind::both_stream,
                        .server_streams = row.kind != Kind::unary,
                        .id = static_cast<std::uint32_t>(methods_.size()),
                        .may_last = row.may_last});
    by_path_.emplace(row.path, &methods_.back());
    MethodStats& stats = stats_.emplace_back();
    stats.service = service_of(row.path);
    stats.method = row.path.substr(row.path.rfind('/') + 1);
    stats.type = type_name(row.kind);
  }
}

const rpc::Method* Methods::find(std::string_view path) const {
  const auto found = by_path_.find(path);
  return found == by_path_.end() ? nullptr : found->second;
}

bool Methods::serves(std::string_view service) const {
  return std::any_of(stats_.begin(), stats_.end(), [&](const MethodStats& row) { return row.service == service; });
}

MethodId Methods::id_of(const rpc::Method& method) { return kRows[method.id].id; }

}  // namespace quorate::etcd
