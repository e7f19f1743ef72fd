#include "etcd/api/server/method_table.h"

#include "etcd/api/server/services.h"
#include "etcd/api/services/keep_alive_stream.h"
#include "etcd/api/services/unary_handlers.h"
#include "etcd/api/services/watch_stream.h"

namespace quorate::etcd {
namespace {

using auth::Operation;
using enum CallKind;
using enum OnLearner;

/// A handler that passes the client's encoded request unchanged to the KvService method `Function`.
template <auto Function, Continuation Reply = reply_with_body>
void forward(Request& request) {
  request.call_service(Reply, [](Request& pending, service::ResponseCallback callback) {
    return (pending.group.service->*Function)(pending.message, pending.client, callback);
  });
}

/// A handler that passes the request to the method `Function` of one member of Services.
template <auto Service, auto Function>
void to(Request& request) {
  ((request.api.services->*Service).*Function)(request);
}

template <auto Function>
void recipe(Request& request) {
  to<&Services::recipes, Function>(request);
}

template <Operation Which>
void auth_call(Request& request) {
  request.api.services->auth.serve(Which, request);
}

/// A member with a leader first tries a ReadIndex, so that a password that has just been changed is refused.
void local_login(Request& request) {
  constexpr Duration kMaxWait = std::chrono::seconds(1);
  const Continuation log_in = [](Request& pending, const service::Response& /*round*/) {
    pending.api.services->auth.serve(Operation::authenticate, pending, AuthService::TokenScope::member);
  };
  if (request.group.service->status().leader.is_none()) {
    log_in(request, {});
    return;
  }
  Requests& requests = request.api.requests;
  requests.wait(std::move(request), Requests::Purpose::authentication, log_in,
                [kMaxWait](Request& pending, service::ResponseCallback callback) {
                  return pending.group.service->barrier_read(pending.api.clock.now() + kMaxWait, callback);
                });
}

void reply_large(Request& request, const service::Response& response) {
  request.api.services->large_responses.reply(request, response);
}

void range_stream(Request& request) {
  const RpcStatus refusal = check_range_stream(request.message.view());
  refusal.code == rpc::Code::ok ? forward<&KvService::range, reply_large>(request) : request.finish(refusal);
}

void watch(Request& request) { WatchStream::open(request.api.services->watches, request); }
void lease_keep_alive(Request& request) { KeepAliveStream::open(request.api.services->keep_alives, request); }

void lease_time_to_live(Request& request) {
  request.call_service(reply_large, [](Request& pending, service::ResponseCallback callback) {
    return pending.group.authorizer->lease_time_to_live(pending.message, pending.client, callback);
  });
}

// All gRPC methods. A learner serves the ones that an etcd learner serves, plus Quorate's own methods that show or
// change the membership.
// clang-format off
constexpr Method kMethods[] = {
    {"/etcdserverpb.KV/Range", AuthPolicy::service, Audit::range, forward<&KvService::range, reply_large>,
     {.on_learner = if_serializable, .timing = Timing::range, .estimate = estimate_range,
      .while_behind = WhileBehind::explained}},
    {"/etcdserverpb.KV/RangeStream", AuthPolicy::service, Audit::range, range_stream,
     {.kind = server_stream, .on_learner = if_serving_reads, .estimate = estimate_range,
      .while_behind = WhileBehind::explained}},
    {"/etcdserverpb.KV/Put", AuthPolicy::service, Audit::put, forward<&KvService::put>, {.estimate = estimate_put}},
    {"/etcdserverpb.KV/DeleteRange", AuthPolicy::service, Audit::delete_range,
     forward<&KvService::delete_range, reply_large>,
     {.estimate = estimate_delete_range}},
    {"/etcdserverpb.KV/Txn", AuthPolicy::service, Audit::txn, forward<&KvService::txn, reply_large>,
     {.timing = Timing::txn, .estimate = estimate_txn}},
    {"/etcdserverpb.KV/Compact", AuthPolicy::linearizable, Audit::compaction, forward<&KvService::compact>},
    {"/etcdserverpb.Watch/Watch", AuthPolicy::watch, Audit::denials, watch,
     {.kind = bidi_stream, .on_learner = if_serving_reads, .while_behind = WhileBehind::explained}},
    {"/etcdserverpb.Lease/LeaseGrant", AuthPolicy::linearizable, Audit::lease_grant, forward<&KvService::lease_grant>,
     {.estimate = estimate_write}},
    {"/etcdserverpb.Lease/LeaseRevoke", AuthPolicy::linearizable, Audit::lease_revoke,
     forward<&KvService::lease_revoke>,
     {.estimate = estimate_write}},
    {"/etcdserverpb.Lease/LeaseKeepAlive", AuthPolicy::service, Audit::denials, lease_keep_alive,
     {.kind = bidi_stream, .while_behind = WhileBehind::served}},
    {"/etcdserverpb.Lease/LeaseTimeToLive", AuthPolicy::linearizable, Audit::denials, lease_time_to_live,
     {.on_learner = if_serving_reads, .estimate = estimate_list, .while_behind = WhileBehind::explained}},
    {"/etcdserverpb.Lease/LeaseLeases", AuthPolicy::linearizable, Audit::denials, forward<&KvService::lease_leases>,
     {.on_learner = if_serving_reads, .estimate = estimate_list, .while_behind = WhileBehind::explained}},
    {"/etcdserverpb.Cluster/MemberList", AuthPolicy::members, Audit::denials, handle::member_list,
     {.on_learner = if_serving_reads, .while_behind = WhileBehind::served}},
    {"/etcdserverpb.Cluster/MemberAdd", AuthPolicy::linearizable, Audit::member_add, handle::member_add},
    {"/etcdserverpb.Cluster/MemberRemove", AuthPolicy::linearizable, Audit::member, handle::member_remove},
    {"/etcdserverpb.Cluster/MemberUpdate", AuthPolicy::linearizable, Audit::member_update, handle::member_update},
    {"/etcdserverpb.Cluster/MemberPromote", AuthPolicy::linearizable, Audit::member, handle::member_promote},
    {"/quorate.v1.Membership/Describe", AuthPolicy::diagnosis, Audit::denials, handle::describe,
     {.on_learner = served, .while_behind = WhileBehind::served, .takes_local_token = true}},
    {"/quorate.v1.Membership/AddLearner", AuthPolicy::linearizable, Audit::member_add, handle::add_learner,
     {.on_learner = served, .while_behind = WhileBehind::explained}},
    {"/quorate.v1.Membership/Set", AuthPolicy::linearizable, Audit::voters, handle::set_voters,
     {.on_learner = served, .while_behind = WhileBehind::explained}},
    {service::kInspectMethod, AuthPolicy::inspection, Audit::inspection, handle::inspect,
     {.on_learner = served, .while_behind = WhileBehind::served, .takes_local_token = true}},
    {service::kCommandMethod, AuthPolicy::linearizable, Audit::command, handle::command,
     {.on_learner = served, .while_behind = WhileBehind::served}},
    {"/etcdserverpb.Maintenance/Alarm", AuthPolicy::linearizable, Audit::alarm, forward<&KvService::alarm>,
     {.while_behind = WhileBehind::explained}},
    {"/etcdserverpb.Maintenance/Status", AuthPolicy::status, Audit::denials, handle::status,
     {.on_learner = served, .while_behind = WhileBehind::served}},
    {"/etcdserverpb.Maintenance/Defragment", AuthPolicy::maintenance, Audit::always, handle::defragment,
     {.while_behind = WhileBehind::served}},
    {"/etcdserverpb.Maintenance/Hash", AuthPolicy::service, Audit::denials, handle::hash,
     {.timing = Timing::hash, .while_behind = WhileBehind::served}},
    {"/etcdserverpb.Maintenance/HashKV", AuthPolicy::service, Audit::denials, forward<&KvService::hash_kv>,
     {.timing = Timing::hash_kv, .while_behind = WhileBehind::served}},
    {"/etcdserverpb.Maintenance/Snapshot", AuthPolicy::service, Audit::snapshot,
     to<&Services::snapshots, &SnapshotService::begin>,
     {.kind = server_stream, .on_learner = served, .timing = Timing::backup, .while_behind = WhileBehind::served,
      .takes_local_token = true}},
    {"/etcdserverpb.Maintenance/MoveLeader", AuthPolicy::linearizable, Audit::member, handle::move_leader},
    {"/etcdserverpb.Maintenance/Downgrade", AuthPolicy::maintenance, Audit::downgrade, handle::downgrade},
    {"/grpc.health.v1.Health/Check", AuthPolicy::diagnosis, Audit::denials,
     to<&Services::health, &HealthService::check>,
     {.while_behind = WhileBehind::served}},
    {"/grpc.health.v1.Health/Watch", AuthPolicy::diagnosis, Audit::denials,
     to<&Services::health, &HealthService::watch>,
     {.kind = server_stream, .is_long_lived = true, .while_behind = WhileBehind::served}},
    {"/etcdserverpb.Auth/AuthEnable", AuthPolicy::linearizable, Audit::always, auth_call<Operation::enable>},
    {"/etcdserverpb.Auth/AuthDisable", AuthPolicy::linearizable, Audit::always, auth_call<Operation::disable>},
    {"/etcdserverpb.Auth/AuthStatus", AuthPolicy::linearizable, Audit::denials, auth_call<Operation::status>},
    {"/etcdserverpb.Auth/Authenticate", AuthPolicy::login, Audit::login, auth_call<Operation::authenticate>,
     {.on_learner = if_serving_reads}},
    {"/etcdserverpb.Auth/UserAdd", AuthPolicy::linearizable, Audit::user, auth_call<Operation::user_add>},
    {"/etcdserverpb.Auth/UserGet", AuthPolicy::linearizable, Audit::denials, auth_call<Operation::user_get>},
    {"/etcdserverpb.Auth/UserList", AuthPolicy::linearizable, Audit::denials, auth_call<Operation::user_list>},
    {"/etcdserverpb.Auth/UserDelete", AuthPolicy::linearizable, Audit::user, auth_call<Operation::user_delete>},
    {"/etcdserverpb.Auth/UserChangePassword", AuthPolicy::linearizable, Audit::user,
     auth_call<Operation::user_change_password>},
    {"/etcdserverpb.Auth/UserGrantRole", AuthPolicy::linearizable, Audit::user_role,
     auth_call<Operation::user_grant_role>},
    {"/etcdserverpb.Auth/UserRevokeRole", AuthPolicy::linearizable, Audit::user_role,
     auth_call<Operation::user_revoke_role>},
    {"/etcdserverpb.Auth/RoleAdd", AuthPolicy::linearizable, Audit::role, auth_call<Operation::role_add>},
    {"/etcdserverpb.Auth/RoleGet", AuthPolicy::linearizable, Audit::denials, auth_call<Operation::role_get>,
     {.estimate = estimate_role_get}},
    {"/etcdserverpb.Auth/RoleList", AuthPolicy::linearizable, Audit::denials, auth_call<Operation::role_list>},
    {"/etcdserverpb.Auth/RoleDelete", AuthPolicy::linearizable, Audit::role, auth_call<Operation::role_delete>},
    {"/etcdserverpb.Auth/RoleGrantPermission", AuthPolicy::linearizable, Audit::role_grant,
     auth_call<Operation::role_grant_permission>},
    {"/etcdserverpb.Auth/RoleRevokePermission", AuthPolicy::linearizable, Audit::role_revoke,
     auth_call<Operation::role_revoke_permission>},
    {"/grpc.health.v1.Health/List", AuthPolicy::diagnosis, Audit::denials, to<&Services::health, &HealthService::list>,
     {.while_behind = WhileBehind::served}},
    {"/v3lockpb.Lock/Lock", AuthPolicy::service, Audit::denials, recipe<&RecipeService::lock>, {.is_long_lived = true}},
    {"/v3lockpb.Lock/Unlock", AuthPolicy::service, Audit::denials, recipe<&RecipeService::unlock>},
    {"/v3electionpb.Election/Campaign", AuthPolicy::service, Audit::denials,
     recipe<&RecipeService::campaign>, {.is_long_lived = true}},
    {"/v3electionpb.Election/Proclaim", AuthPolicy::service, Audit::denials, recipe<&RecipeService::proclaim>},
    {"/v3electionpb.Election/Leader", AuthPolicy::service, Audit::denials, recipe<&RecipeService::leader>},
    {"/v3electionpb.Election/Observe", AuthPolicy::service, Audit::denials, recipe<&RecipeService::observe>,
     {.kind = server_stream, .is_long_lived = true, .while_behind = WhileBehind::explained}},
    {"/v3electionpb.Election/Resign", AuthPolicy::service, Audit::denials, recipe<&RecipeService::resign>},
    {"/quorate.v1.Operator/Login", AuthPolicy::diagnosis, Audit::login, local_login,
     {.on_learner = served, .while_behind = WhileBehind::served}},
};
// clang-format on

}  // namespace

std::span<const Method> method_table() { return kMethods; }

}  // namespace quorate::etcd
