#include "etcd/api/server/method_table.h"

#include "etcd/api/server/services.h"
#include "etcd/api/services/handlers.h"
#include "etcd/api/services/keep_alive_stream.h"
#include "etcd/api/services/watch_stream.h"

namespace quorate::etcd {
namespace {

using auth::Operation;
using service::KvService;
using enum CallKind;
using enum OnLearner;

/// Passes the client's bytes to a function of the service.
template <auto Function, Then Reply = reply_with_body>
void forward(Request& request) {
  request.ask(Reply, [](Request& kept, service::AnswerTo answer_to) {
    return (kept.group.service->*Function)(kept.message, kept.client, answer_to);
  });
}

/// Passes the request to one of the Services.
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

void reply_large(Request& request, const service::Answer& answer) {
  request.api.services->large_answers.reply(request, answer);
}

void range_stream(Request& request) {
  const RpcStatus refusal = check_range_stream(request.message.view());
  refusal.code == rpc::Code::ok ? forward<&KvService::range, reply_large>(request) : request.finish(refusal);
}

void watch(Request& request) { WatchStream::open(request.api.services->watches, request); }
void lease_keep_alive(Request& request) { KeepAliveStream::open(request.api.services->keep_alives, request); }

void lease_time_to_live(Request& request) {
  request.ask(reply_large, [](Request& kept, service::AnswerTo answer_to) {
    return kept.group.authorizer->lease_time_to_live(kept.message, kept.client, answer_to);
  });
}

// Learners serve the same requests as in etcd, and Quorate's own methods that show or change the membership.
// clang-format off
constexpr Method kMethods[] = {
    {"/etcdserverpb.KV/Range", Rights::service, forward<&KvService::range, reply_large>,
     {.on_learner = if_serializable, .timing = Timing::range}},
    {"/etcdserverpb.KV/RangeStream", Rights::service, range_stream, {.kind = server_stream}},
    {"/etcdserverpb.KV/Put", Rights::service, forward<&KvService::put>},
    {"/etcdserverpb.KV/DeleteRange", Rights::service, forward<&KvService::delete_range, reply_large>},
    {"/etcdserverpb.KV/Txn", Rights::service, forward<&KvService::txn, reply_large>, {.timing = Timing::txn}},
    {"/etcdserverpb.KV/Compact", Rights::newest, forward<&KvService::compact>},
    {"/etcdserverpb.Watch/Watch", Rights::watch, watch, {.kind = bidi_stream}},
    {"/etcdserverpb.Lease/LeaseGrant", Rights::newest, forward<&KvService::lease_grant>},
    {"/etcdserverpb.Lease/LeaseRevoke", Rights::newest, forward<&KvService::lease_revoke>},
    {"/etcdserverpb.Lease/LeaseKeepAlive", Rights::service, lease_keep_alive, {.kind = bidi_stream}},
    {"/etcdserverpb.Lease/LeaseTimeToLive", Rights::newest, lease_time_to_live},
    {"/etcdserverpb.Lease/LeaseLeases", Rights::newest, forward<&KvService::lease_leases>},
    {"/etcdserverpb.Cluster/MemberList", Rights::members, handle::member_list},
    {"/etcdserverpb.Cluster/MemberAdd", Rights::newest, handle::member_add},
    {"/etcdserverpb.Cluster/MemberRemove", Rights::newest, handle::member_remove},
    {"/etcdserverpb.Cluster/MemberUpdate", Rights::newest, handle::member_update},
    {"/etcdserverpb.Cluster/MemberPromote", Rights::newest, handle::member_promote},
    {"/quorate.v1.Membership/Describe", Rights::diagnosis, handle::describe,
     {.on_learner = served}},
    {"/quorate.v1.Membership/AddLearner", Rights::newest, handle::add_learner, {.on_learner = served}},
    {"/quorate.v1.Membership/Set", Rights::newest, handle::set_voters, {.on_learner = served}},
    {service::kInspectMethod, Rights::members, handle::inspect, {.on_learner = served}},
    {service::kCommandMethod, Rights::newest, handle::command, {.on_learner = served}},
    {"/etcdserverpb.Maintenance/Alarm", Rights::newest, forward<&KvService::alarm>},
    {"/etcdserverpb.Maintenance/Status", Rights::status, handle::status, {.on_learner = served}},
    {"/etcdserverpb.Maintenance/Defragment", Rights::maintenance, handle::defragment},
    {"/etcdserverpb.Maintenance/Hash", Rights::service, handle::hash, {.timing = Timing::hash}},
    {"/etcdserverpb.Maintenance/HashKV", Rights::service, forward<&KvService::hash_kv>, {.timing = Timing::hash_kv}},
    {"/etcdserverpb.Maintenance/Snapshot", Rights::service, to<&Services::snapshots, &SnapshotService::begin>,
     {.kind = server_stream, .on_learner = served, .timing = Timing::backup}},
    {"/etcdserverpb.Maintenance/MoveLeader", Rights::newest, handle::move_leader},
    {"/etcdserverpb.Maintenance/Downgrade", Rights::maintenance, handle::downgrade},
    {"/grpc.health.v1.Health/Check", Rights::diagnosis, to<&Services::health, &HealthService::check>},
    {"/grpc.health.v1.Health/Watch", Rights::diagnosis, to<&Services::health, &HealthService::watch>,
     {.kind = server_stream, .may_last = true}},
    {"/etcdserverpb.Auth/AuthEnable", Rights::newest, auth_call<Operation::enable>},
    {"/etcdserverpb.Auth/AuthDisable", Rights::newest, auth_call<Operation::disable>},
    {"/etcdserverpb.Auth/AuthStatus", Rights::newest, auth_call<Operation::status>},
    {"/etcdserverpb.Auth/Authenticate", Rights::login, auth_call<Operation::authenticate>},
    {"/etcdserverpb.Auth/UserAdd", Rights::newest, auth_call<Operation::user_add>},
    {"/etcdserverpb.Auth/UserGet", Rights::newest, auth_call<Operation::user_get>},
    {"/etcdserverpb.Auth/UserList", Rights::newest, auth_call<Operation::user_list>},
    {"/etcdserverpb.Auth/UserDelete", Rights::newest, auth_call<Operation::user_delete>},
    {"/etcdserverpb.Auth/UserChangePassword", Rights::newest, auth_call<Operation::user_change_password>},
    {"/etcdserverpb.Auth/UserGrantRole", Rights::newest, auth_call<Operation::user_grant_role>},
    {"/etcdserverpb.Auth/UserRevokeRole", Rights::newest, auth_call<Operation::user_revoke_role>},
    {"/etcdserverpb.Auth/RoleAdd", Rights::newest, auth_call<Operation::role_add>},
    {"/etcdserverpb.Auth/RoleGet", Rights::newest, auth_call<Operation::role_get>},
    {"/etcdserverpb.Auth/RoleList", Rights::newest, auth_call<Operation::role_list>},
    {"/etcdserverpb.Auth/RoleDelete", Rights::newest, auth_call<Operation::role_delete>},
    {"/etcdserverpb.Auth/RoleGrantPermission", Rights::newest, auth_call<Operation::role_grant_permission>},
    {"/etcdserverpb.Auth/RoleRevokePermission", Rights::newest, auth_call<Operation::role_revoke_permission>},
    {"/grpc.health.v1.Health/List", Rights::diagnosis, to<&Services::health, &HealthService::list>},
    {"/v3lockpb.Lock/Lock", Rights::service, recipe<&RecipeService::lock>, {.may_last = true}},
    {"/v3lockpb.Lock/Unlock", Rights::service, recipe<&RecipeService::unlock>},
    {"/v3electionpb.Election/Campaign", Rights::service, recipe<&RecipeService::campaign>, {.may_last = true}},
    {"/v3electionpb.Election/Proclaim", Rights::service, recipe<&RecipeService::proclaim>},
    {"/v3electionpb.Election/Leader", Rights::service, recipe<&RecipeService::leader>},
    {"/v3electionpb.Election/Observe", Rights::service, recipe<&RecipeService::observe>,
     {.kind = server_stream, .may_last = true}},
    {"/v3electionpb.Election/Resign", Rights::service, recipe<&RecipeService::resign>},
};
// clang-format on

}  // namespace

std::span<const Method> method_table() { return kMethods; }

}  // namespace quorate::etcd
