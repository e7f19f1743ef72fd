#include "etcd/service/kv_service_impl.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include "base/hash.h"
#include "etcd/service/cost/request_estimate.h"
#include "etcd/service/lease_messages.h"
#include "etcd/service/min_lease_ttl.h"
#include "etcd/service/read_permissions.h"
#include "etcd/store/records/version_record.h"
#include "etcd/store/validate.h"
#include "etcd/wire/reply.h"
#include "etcd/wire/request.h"

namespace quorate::etcd {

using store::CommandKind;
using store::Failure;

namespace {

/// A command that is too new for the cluster version waits at most this many election timeouts for the version to be
/// raised.
constexpr int kVersionTimeout = 3;

/// Unwraps an as_caller command, and returns its caller.
auth::Caller unpack(std::uint8_t& kind, ByteView& request) {
  if (kind == std::to_underlying(CommandKind::as_caller)) {
    if (const std::optional<auth::AuthenticatedRequest> inner = auth::read_authenticated_request(request)) {
      kind = inner->kind;
      request = inner->request;
      return inner->caller;
    }
  }
  return {};
}

}  // namespace

std::unique_ptr<KvService> KvService::make(const KvConfig& config, GroupId group, NodeId self, Incarnation incarnation,
                                           const env::Clock& clock, env::Loop& loop, TraceSink& traces) {
  return std::make_unique<KvServiceImpl>(config, group, self, incarnation, clock, loop, traces);
}

KvServiceImpl::KvServiceImpl(const KvConfig& config, GroupId group, NodeId self, Incarnation incarnation,
                             const env::Clock& clock, env::Loop& loop, TraceSink& traces)
    : context_(config, group, self, incarnation, clock, loop, traces, *this),
      engine_(context_),
      reads_(context_),
      compaction_(context_),
      watchers_(context_),
      versions_(context_, engine_),
      tokens_(config.auth_token_ttl) {}

void KvServiceImpl::attach(group::Replica& replica, store::Store& store) {
  context_.store = &store;
  engine_.attach(replica);
  watchers_.attach();
  versions_.check();
  compaction_.begin();  // resume any compaction that was unfinished before the restart
}

void KvServiceImpl::shut_down() {
  engine_.shut_down();
  reads_.shut_down();
  compaction_.shut_down();
  watchers_.shut_down();
  versions_.shut_down();
}

KvStats KvServiceImpl::stats() const {
  KvStats stats = context_.kv_stats;
  static_cast<service::RequestStats&>(stats) = engine_.stats();
  return stats;
}

// ---- requests -----------------------------------------------------------------------------------------------

Ticket KvServiceImpl::write(CommandKind kind, Buffer request, Failure invalid, const Client& client,
                            service::ResponseCallback to) {
  if (invalid != Failure::none) {
    return engine_.refuse(service::Outcome::failed, invalid, to);
  }
  if (client.kind != auth::Caller::Kind::anonymous && context_.store->auth().is_enabled()) {
    request = auth::encode({.caller = client.caller(), .kind = std::to_underlying(kind), .request = request.view()});
    kind = CommandKind::as_caller;
  }
  const Ticket ticket = engine_.write(std::to_underlying(kind), std::move(request), client.deadline, to);
  if (write_observer_ != nullptr) {
    write_observer_->on_submitted(client.audited_call, ticket);
  }
  return ticket;
}

void KvServiceImpl::abandon(Ticket ticket) {
  const bool was_pending = write_observer_ != nullptr && engine_.is_pending(ticket);
  if (const bool may_be_appended = engine_.abandon(ticket); was_pending && !may_be_appended) {
    write_observer_->on_withdrawn(ticket);
  }
}

Ticket KvServiceImpl::read(ReadKind kind, Buffer request, ReadConsistency from, const Client& client,
                           service::ResponseCallback to) {
  // A standby lags behind etcd. The node's own reads only check its health.
  const bool is_client_read = kind != ReadKind::auth && client.kind != auth::Caller::Kind::node;
  if (from == ReadConsistency::linearizable && is_client_read && is_standby()) {
    return engine_.refuse(service::Outcome::failed, Failure::standby, to);
  }
  StoredRead read = stored(kind, std::move(request), client.caller());
  return engine_.read(read.operation, std::move(read.bytes), from, client.deadline, to);
}

Ticket KvServiceImpl::range(Buffer request, const Client& client, service::ResponseCallback to) {
  if (const Failure invalid = store::validate_range(request.view()); invalid != Failure::none) {
    return engine_.refuse(service::Outcome::failed, invalid, to);
  }
  const ReadConsistency from =
      store::is_serializable_range(request.view()) ? ReadConsistency::serializable : ReadConsistency::linearizable;
  return read(ReadKind::range, std::move(request), from, client, to);
}

Ticket KvServiceImpl::put(Buffer request, const Client& client, service::ResponseCallback to) {
  const Failure invalid = store::validate_put(request.view());
  return write(CommandKind::put, std::move(request), invalid, client, to);
}

Ticket KvServiceImpl::delete_range(Buffer request, const Client& client, service::ResponseCallback to) {
  const Failure invalid = store::validate_delete_range(request.view());
  return write(CommandKind::delete_range, std::move(request), invalid, client, to);
}

Ticket KvServiceImpl::txn(Buffer request, const Client& client, service::ResponseCallback to) {
  if (const Failure invalid = store::validate_txn(request.view(), context_.settings.max_txn_ops);
      invalid != Failure::none) {
    return engine_.refuse(service::Outcome::failed, invalid, to);
  }
  const store::TxnClass kind = store::classify_txn(request.view());
  if (kind == store::TxnClass::write) {
    return write(CommandKind::txn, std::move(request), Failure::none, client, to);
  }
  const ReadConsistency from =
      kind == store::TxnClass::serializable_read ? ReadConsistency::serializable : ReadConsistency::linearizable;
  return read(ReadKind::txn, std::move(request), from, client, to);
}

Ticket KvServiceImpl::compact(Buffer request, const Client& client, service::ResponseCallback to) {
  return write(CommandKind::compact, std::move(request), Failure::none, client, to);
}

Ticket KvServiceImpl::lease_grant(Buffer request, const Client& client, service::ResponseCallback to) {
  wire::LeaseGrantRequest grant;
  if (!wire::read_request(request.view(), grant)) {
    return engine_.refuse(service::Outcome::failed, Failure::malformed, to);
  }
  while (grant.id == 0) {
    // Generate a lease id. The hash inputs are unique, and the result is spread over all positive 63-bit numbers, so a
    // collision with an existing lease is very unlikely.
    Hasher hasher;
    hasher.add(context_.group);
    hasher.add(context_.self);
    hasher.add(context_.incarnation);
    hasher.add(context_.requests.new_attempt());
    hasher.add(static_cast<std::uint64_t>(context_.clock.wall().unix_ms));
    grant.id = static_cast<std::int64_t>(hasher.value() >> 1);
    request = wire::encode_request(grant);
  }
  return write(CommandKind::lease_grant, std::move(request), Failure::none, client, to);
}

Ticket KvServiceImpl::lease_revoke(Buffer request, const Client& client, service::ResponseCallback to) {
  return write(CommandKind::lease_revoke, std::move(request), Failure::none, client, to);
}

Ticket KvServiceImpl::query_lease(service::RequestKind how, Buffer request, const Client& client,
                                  service::ResponseCallback to) {
  std::optional<LeaseQuery> query = read_lease_query(request.view());
  if (!query || is_standby()) {
    return engine_.refuse(service::Outcome::failed, query ? Failure::standby : Failure::malformed, to);
  }
  query->caller = client.caller();  // overwrite the field, so that a client cannot impersonate another caller
  return engine_.query_expiry(how, encode_lease_query(*query), client.deadline, to);
}

Ticket KvServiceImpl::lease_keep_alive(Buffer request, const Client& client, service::ResponseCallback to) {
  return query_lease(service::RequestKind::renew, std::move(request), client, to);
}

Ticket KvServiceImpl::lease_time_to_live(Buffer request, const Client& client, service::ResponseCallback to) {
  return query_lease(service::RequestKind::time_to_live, std::move(request), client, to);
}

Ticket KvServiceImpl::lease_keys(Buffer times, const Client& client, service::ResponseCallback to) {
  return read(ReadKind::lease_keys, std::move(times), ReadConsistency::linearizable, client, to);
}

Ticket KvServiceImpl::lease_leases(Buffer request, const Client& client, service::ResponseCallback to) {
  return read(ReadKind::lease_list, std::move(request), ReadConsistency::serializable, client, to);
}

Ticket KvServiceImpl::alarm(Buffer request, const Client& client, service::ResponseCallback to) {
  wire::AlarmRequest requested;
  if (!wire::read_request(request.view(), requested)) {
    return engine_.refuse(service::Outcome::failed, Failure::malformed, to);
  }
  if (requested.action != wire::AlarmRequest::get) {
    return write(CommandKind::alarm, std::move(request), Failure::none, client, to);
  }
  return read(ReadKind::alarm_list, std::move(request), ReadConsistency::serializable, client, to);
}

Ticket KvServiceImpl::auth(auth::Operation operation, const auth::Request& request, const Client& client,
                           service::ResponseCallback to) {
  const char first = static_cast<char>(operation);
  const Buffer fields = auth::encode_request(request);
  const std::array<ByteView, 2> parts = {ByteView(&first, 1), fields.view()};
  Buffer bytes = Buffer::concat(parts);
  if (!auth::is_command(operation)) {
    return read(ReadKind::auth, std::move(bytes), ReadConsistency::linearizable, client, to);
  }
  Client limited = client;
  // A new cluster has no cluster version until all members have published their versions, which takes a moment after
  // startup. Wait for that, but not indefinitely.
  if (!context_.knows_command(std::to_underlying(CommandKind::auth), bytes.view(),
                              context_.replica->cluster_version())) {
    limited.deadline =
        std::min(client.deadline, context_.clock.now() + kVersionTimeout * context_.config.election_timeout);
  }
  return write(CommandKind::auth, std::move(bytes), Failure::none, limited, to);
}

Ticket KvServiceImpl::hash_kv(Buffer request, const Client& client, service::ResponseCallback to) {
  return read(ReadKind::hash_kv, std::move(request), ReadConsistency::serializable, client, to);
}

/// Replicates this member's name and URLs. Unlike other writes, it is accepted while the member is far behind, because
/// startup waits for it.
Ticket KvServiceImpl::publish_member(Buffer member, Instant deadline, service::ResponseCallback to) {
  const Version allowed = context_.config.allowed_version(context_.replica->version());
  return engine_.write(std::to_underlying(CommandKind::publish_member), store::with_version(std::move(member), allowed),
                       deadline, to,
                       /*while_behind=*/true);
}

// ---- calls from the engine ------------------------------------------------------------------------------------

void KvServiceImpl::serve(service::Request& request) {
  const ReadRequest read = read_of(request);
  if (read.kind == ReadKind::hash_kv) {
    compaction_.hurry();  // the compaction timer also drives the slices of a large HashKV
  }
  if (read.kind != ReadKind::lease_list && read.kind != ReadKind::alarm_list && read.kind != ReadKind::auth) {
    reads_.serve(request);
    return;
  }
  store::Reply reply{.failure = check_read(*context_.store, read), .revision = revision()};
  if (reply.failure == Failure::none && read.kind == ReadKind::auth) {
    const std::optional<auth::Request> requested = auth::read_request(read.bytes.substr(1));
    QUORATE_ASSERT(requested.has_value(), "this node has encoded it", request.number);
    const auto operation = static_cast<auth::Operation>(read.bytes.front());
    reply.failure = store::failure_of(context_.store->auth().read(operation, *requested, reply.body));
  } else if (reply.failure == Failure::none) {
    reply.body = read.kind == ReadKind::lease_list ? lease_list() : alarm_list(read.bytes);
  }
  context_.finish(request, KvContext::response_of(std::move(reply)));
}

Buffer KvServiceImpl::lease_list() const {
  std::vector<std::int64_t> ids;
  if (std::optional<std::vector<std::int64_t>> in_order = engine_.expiry().by_expiry(); in_order && !is_standby()) {
    ids = std::move(*in_order);
  } else {
    for (const store::LeaseInfo& lease : context_.store->leases()) {
      ids.push_back(lease.id);
    }
  }
  return lease_list_reply(ids);
}

Buffer KvServiceImpl::alarm_list(ByteView request) const {
  wire::AlarmRequest requested;
  const bool is_read = wire::read_request(request, requested);
  QUORATE_ASSERT(is_read, "the request was decoded when it arrived", request.size());
  std::vector<wire::AlarmMember> alarms;
  for (const store::Alarm& alarm : context_.store->alarms()) {
    if (requested.alarm == wire::AlarmRequest::none || requested.alarm == alarm.type) {
      alarms.push_back({alarm.member, alarm.type});
    }
  }
  return wire::encode_alarm_reply(alarms);
}

std::optional<service::FailureCode> KvServiceImpl::check_caller(const service::Request& request) const {
  const auth::AuthState& state = context_.store->auth();
  if (!state.is_enabled()) {
    return std::nullopt;
  }
  Failure failure = Failure::none;
  if (request.kind == service::RequestKind::member_change) {
    const std::string caller = service::decode_member_change(request.bytes.view())->caller;
    failure = caller.empty() ? Failure::none : store::failure_of(state.check_root(auth::read_caller(caller)));
  } else {
    const LeaseQuery query = *read_lease_query(request.bytes.view());
    failure = store::failure_of(state.check_user(query.caller));
    if (failure == Failure::none && request.kind == service::RequestKind::renew) {
      failure = context_.store->may_use_lease(query.caller, query.id, auth::Access::write);
    }
  }
  return failure == Failure::none ? std::nullopt : std::optional<service::FailureCode>(failure);
}

service::Outcome KvServiceImpl::check_write(std::uint8_t kind, ByteView request) {
  const auth::Caller caller = unpack(kind, request);
  const auto command = static_cast<CommandKind>(kind);
  const std::uint64_t cost = quota_.growth_of(command, request).bytes();
  // alarms() is cheap enough for every write: it allocates only if there is an alarm, which is rare.
  const service::Outcome outcome = check_alarms(context_.store->alarms(), command, /*may_grow=*/cost > 0);
  return outcome == service::Outcome::ok ? quota_.check(caller, command, request, cost) : outcome;
}

std::size_t KvServiceImpl::growth_of(std::uint8_t kind, ByteView request) const {
  unpack(kind, request);
  if (static_cast<CommandKind>(kind) == CommandKind::standby) {
    return request.size();
  }
  return static_cast<std::size_t>(quota_.growth_of(static_cast<CommandKind>(kind), request).bytes());
}

std::uint64_t KvServiceImpl::work_of(std::uint8_t kind, ByteView request) const {
  unpack(kind, request);
  return static_cast<CommandKind>(kind) == CommandKind::txn ? estimate_txn_work(request, *context_.store) : 0;
}

std::optional<service::Growth> KvServiceImpl::admit(std::uint8_t kind, ByteView request,
                                                    const service::GrowthInFlight& in_flight) {
  const auth::Caller caller = unpack(kind, request);
  return quota_.admit(caller, static_cast<CommandKind>(kind), request, in_flight);
}

/// Returns the budget of a transaction, the TTL of a lease grant, or else 0. They depend on per-member flags.
std::uint64_t KvServiceImpl::decide(std::uint8_t kind, ByteView request) const {
  unpack(kind, request);
  if (static_cast<CommandKind>(kind) == CommandKind::txn) {
    return PackedBudget::pack(context_.settings.command_budget);
  }
  wire::LeaseGrantRequest grant;
  if (static_cast<CommandKind>(kind) != CommandKind::lease_grant || !wire::read_request(request, grant)) {
    return 0;
  }
  return static_cast<std::uint64_t>(granted_lease_ttl(context_.settings, grant.ttl));
}

// ---- leases ---------------------------------------------------------------------------------------------------

std::vector<service::Expiring> KvServiceImpl::expiring() const {
  if (is_standby()) {
    return {};  // etcd decides when they expire
  }
  std::vector<service::Expiring> leases;
  for (const store::LeaseInfo& lease : context_.store->leases()) {
    leases.push_back({lease.id, std::chrono::seconds(lease.granted_ttl), lease.idle_ms});
  }
  return leases;
}

std::optional<std::int64_t> KvServiceImpl::id_in(ByteView query) const {
  const std::optional<LeaseQuery> read = read_lease_query(query);
  return read ? std::optional(read->id) : std::nullopt;
}

Buffer KvServiceImpl::describe(const service::Request& query, std::int64_t id,
                               const service::LeaseExpiryTimes::View& times) const {
  if (query.kind == service::RequestKind::renew) {
    return keep_alive_reply(id, times);
  }
  const bool wants_keys = read_lease_query(query.bytes.view())->keys;
  return time_to_live_reply(id, times, wants_keys ? context_.store->lease_keys(id) : std::vector<Buffer>());
}

service::ServiceState::InternalCommand KvServiceImpl::revoke_command(std::int64_t id) const {
  return {std::to_underlying(CommandKind::lease_revoke), wire::encode_request(wire::LeaseRevokeRequest{.id = id})};
}

// ---- events of the store ------------------------------------------------------------------------------------

void KvServiceImpl::on_reply(const store::RequestOrigin& origin, store::Reply reply) {
  service::Request* request = engine_.on_applied(origin);
  if (request == nullptr) {
    return;
  }
  std::uint8_t kind = request->operation;
  ByteView bytes = request->bytes.view();
  unpack(kind, bytes);
  wire::CompactionRequest compaction;
  const bool waits_for_removal = kind == std::to_underlying(CommandKind::compact) && reply.failure == Failure::none &&
                                 wire::read_request(bytes, compaction) && compaction.physical;
  service::Response response = KvContext::response_of(std::move(reply));
  waits_for_removal ? compaction_.wait(*request, std::move(response)) : engine_.complete(*request, std::move(response));
}

/// Entries that are applied again after a restart have an earlier incarnation.
store::EffectObserver* KvServiceImpl::effect_observer(const store::RequestOrigin& request) const {
  return request.origin == context_.self && request.incarnation == context_.incarnation ? write_observer_ : nullptr;
}

void KvServiceImpl::on_events(std::int64_t revision, std::span<const store::Event> events) {
  watchers_.on_applied(revision, events);
  if (context_.store != nullptr && context_.store->is_index_due()) {
    compaction_.begin();  // the compaction timer also drives the slices of an index save
  }
}

void KvServiceImpl::on_first_events(std::int64_t revision, std::span<const store::Event> events) {
  watchers_.on_first_events(revision, events);
}

void KvServiceImpl::on_lease_granted(const store::LeaseInfo& lease) {
  ++context_.kv_stats.leases_granted;
  context_.kv_stats.lease_ttls.add(lease.granted_ttl);
  if (context_.store == nullptr || !is_standby()) {
    engine_.expiry().on_created({lease.id, std::chrono::seconds(lease.granted_ttl)});
  }
}

void KvServiceImpl::on_lease_revoked(std::int64_t lease) {
  ++context_.kv_stats.leases_revoked;
  engine_.expiry().on_removed(lease);
}

void KvServiceImpl::on_auth_changed(ByteView logged_out) {
  if (!logged_out.empty()) {
    tokens_.invalidate_tokens_of(logged_out);
  }
  if (context_.store == nullptr) {
    return;
  }
  if (!context_.store->auth().is_enabled()) {
    tokens_.clear();
  }
  watchers_.on_auth_changed();
}

void KvServiceImpl::on_token(ByteView user, ByteView token, WallTime since) {
  const std::chrono::milliseconds age(context_.clock.majority_time().earliest.unix_ms - since.unix_ms);
  tokens_.add(user, token, age, context_.clock.now());
}

void KvServiceImpl::on_replaced(std::int64_t revision) {
  tokens_.clear();  // the snapshot may include password changes that invalidate tokens
  on_auth_changed({});
  engine_.on_state_replaced();
  watchers_.on_replaced(revision);
  versions_.check();
  on_compacted(revision);
}

void KvServiceImpl::on_compacted(std::int64_t) {
  if (context_.store != nullptr) {
    compaction_.on_applied();
  }
}

}  // namespace quorate::etcd
