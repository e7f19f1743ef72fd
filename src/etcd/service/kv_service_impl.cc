#include "etcd/service/kv_service_impl.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include "base/hash.h"
#include "etcd/service/alarm_rules.h"
#include "etcd/service/lease_messages.h"
#include "etcd/service/lease_ttl.h"
#include "etcd/service/read_request.h"
#include "etcd/store/records/version_record.h"
#include "etcd/store/validate.h"
#include "etcd/wire/reply.h"
#include "etcd/wire/request.h"

namespace quorate::service {

using kv::CommandKind;
using kv::Failure;

namespace {

/// A new kind of command waits this many election timeouts for the cluster's version to allow it.
constexpr int kVersionTimeout = 3;

/// Unwraps an as_caller command, and returns its caller.
auth::Caller unpack(std::uint8_t& kind, ByteView& request) {
  if (kind == std::to_underlying(CommandKind::as_caller)) {
    if (const std::optional<auth::CallersRequest> inner = auth::read_callers_request(request)) {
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
    : parts_(config, group, self, incarnation, clock, loop, traces, *this),
      engine_(parts_),
      reads_(parts_),
      compaction_(parts_),
      watchers_(parts_),
      versions_(parts_, engine_),
      tokens_(config.auth_token_ttl) {}

void KvServiceImpl::attach(group::Replica& replica, kv::Store& store) {
  parts_.store = &store;
  engine_.attach(replica);
  watchers_.attach();
  versions_.check();
  compaction_.begin();  // an earlier incarnation may have left work
}

void KvServiceImpl::shut_down() {
  engine_.shut_down();
  reads_.shut_down();
  compaction_.shut_down();
  watchers_.shut_down();
  versions_.shut_down();
}

KvStats KvServiceImpl::stats() const {
  KvStats stats = parts_.kv_stats;
  static_cast<RequestStats&>(stats) = engine_.stats();
  return stats;
}

// ---- requests -----------------------------------------------------------------------------------------------

Ticket KvServiceImpl::write(CommandKind kind, Buffer request, Failure invalid, const Client& client, AnswerTo to) {
  if (invalid != Failure::none) {
    return engine_.refuse(Outcome::failed, invalid, to);
  }
  const std::uint8_t plain = std::to_underlying(kind);
  if (client.kind == auth::Caller::Kind::anonymous || !parts_.store->auth().is_enabled()) {
    return engine_.write(plain, std::move(request), client.deadline, to);
  }
  return engine_.write(std::to_underlying(CommandKind::as_caller),
                       auth::encode({.caller = client.caller(), .kind = plain, .request = request.view()}),
                       client.deadline, to);
}

Ticket KvServiceImpl::read(ReadKind kind, Buffer request, ReadFrom from, const Client& client, AnswerTo to) {
  StoredRead read = stored(kind, std::move(request), client.caller());
  return engine_.read(read.operation, std::move(read.bytes), from, client.deadline, to);
}

Ticket KvServiceImpl::range(Buffer request, const Client& client, AnswerTo to) {
  if (const Failure invalid = kv::validate_range(request.view()); invalid != Failure::none) {
    return engine_.refuse(Outcome::failed, invalid, to);
  }
  const ReadFrom from = kv::is_serializable_range(request.view()) ? ReadFrom::here : ReadFrom::newest;
  return read(ReadKind::range, std::move(request), from, client, to);
}

Ticket KvServiceImpl::put(Buffer request, const Client& client, AnswerTo to) {
  const Failure invalid = kv::validate_put(request.view());
  return write(CommandKind::put, std::move(request), invalid, client, to);
}

Ticket KvServiceImpl::delete_range(Buffer request, const Client& client, AnswerTo to) {
  const Failure invalid = kv::validate_delete_range(request.view());
  return write(CommandKind::delete_range, std::move(request), invalid, client, to);
}

Ticket KvServiceImpl::txn(Buffer request, const Client& client, AnswerTo to) {
  if (const Failure invalid = kv::validate_txn(request.view(), parts_.settings.max_txn_ops); invalid != Failure::none) {
    return engine_.refuse(Outcome::failed, invalid, to);
  }
  const kv::TxnClass kind = kv::classify_txn(request.view());
  if (kind == kv::TxnClass::write) {
    return write(CommandKind::txn, std::move(request), Failure::none, client, to);
  }
  const ReadFrom from = kind == kv::TxnClass::serializable_read ? ReadFrom::here : ReadFrom::newest;
  return read(ReadKind::txn, std::move(request), from, client, to);
}

Ticket KvServiceImpl::compact(Buffer request, const Client& client, AnswerTo to) {
  return write(CommandKind::compact, std::move(request), Failure::none, client, to);
}

Ticket KvServiceImpl::lease_grant(Buffer request, const Client& client, AnswerTo to) {
  codec::LeaseGrantRequest grant;
  if (!codec::read_request(request.view(), grant)) {
    return engine_.refuse(Outcome::failed, Failure::malformed, to);
  }
  while (grant.id == 0) {
    // The inputs are unique, and the ids are spread over all positive numbers. So a collision with an existing lease is
    // very unlikely.
    Hasher hasher;
    hasher.add(parts_.group);
    hasher.add(parts_.self);
    hasher.add(parts_.incarnation);
    hasher.add(parts_.requests.new_attempt());
    hasher.add(static_cast<std::uint64_t>(parts_.clock.wall().unix_ms));
    grant.id = static_cast<std::int64_t>(hasher.value() >> 1);
    request = codec::encode_request(grant);
  }
  return write(CommandKind::lease_grant, std::move(request), Failure::none, client, to);
}

Ticket KvServiceImpl::lease_revoke(Buffer request, const Client& client, AnswerTo to) {
  return write(CommandKind::lease_revoke, std::move(request), Failure::none, client, to);
}

Ticket KvServiceImpl::ask_lease(RequestKind how, Buffer request, const Client& client, AnswerTo to) {
  std::optional<LeaseQuestion> question = read_lease_question(request.view());
  if (!question) {
    return engine_.refuse(Outcome::failed, Failure::malformed, to);
  }
  question->caller = client.caller();  // a client cannot choose the caller by sending this field
  return engine_.ask_expiry(how, encode_lease_question(*question), client.deadline, to);
}

Ticket KvServiceImpl::lease_keep_alive(Buffer request, const Client& client, AnswerTo to) {
  return ask_lease(RequestKind::renew, std::move(request), client, to);
}

Ticket KvServiceImpl::lease_time_to_live(Buffer request, const Client& client, AnswerTo to) {
  return ask_lease(RequestKind::look, std::move(request), client, to);
}

Ticket KvServiceImpl::lease_keys(Buffer times, const Client& client, AnswerTo to) {
  return read(ReadKind::lease_keys, std::move(times), ReadFrom::newest, client, to);
}

Ticket KvServiceImpl::lease_leases(Buffer request, const Client& client, AnswerTo to) {
  return read(ReadKind::lease_list, std::move(request), ReadFrom::here, client, to);
}

Ticket KvServiceImpl::alarm(Buffer request, const Client& client, AnswerTo to) {
  codec::AlarmRequest asked;
  if (!codec::read_request(request.view(), asked)) {
    return engine_.refuse(Outcome::failed, Failure::malformed, to);
  }
  if (asked.action != codec::AlarmRequest::get) {
    return write(CommandKind::alarm, std::move(request), Failure::none, client, to);
  }
  return read(ReadKind::alarm_list, std::move(request), ReadFrom::here, client, to);
}

Ticket KvServiceImpl::auth(auth::Operation operation, const auth::Request& request, const Client& client, AnswerTo to) {
  const char first = static_cast<char>(operation);
  const Buffer fields = auth::encode_request(request);
  const std::array<ByteView, 2> parts = {ByteView(&first, 1), fields.view()};
  Buffer bytes = Buffer::concat(parts);
  if (!auth::is_command(operation)) {
    return read(ReadKind::auth, std::move(bytes), ReadFrom::newest, client, to);
  }
  Client limited = client;
  // A new cluster has no version before all members have published theirs, which takes a moment after the start.
  if (!parts_.knows_command(std::to_underlying(CommandKind::auth), bytes.view(), parts_.replica->cluster_version())) {
    limited.deadline = std::min(client.deadline, parts_.clock.now() + kVersionTimeout * parts_.config.election_timeout);
  }
  return write(CommandKind::auth, std::move(bytes), Failure::none, limited, to);
}

Ticket KvServiceImpl::hash_kv(Buffer request, const Client& client, AnswerTo to) {
  return read(ReadKind::hash_kv, std::move(request), ReadFrom::here, client, to);
}

/// Every start waits for this write, so it is accepted even while this member is far behind.
Ticket KvServiceImpl::publish_member(Buffer member, Instant deadline, AnswerTo to) {
  return engine_.write(std::to_underlying(CommandKind::publish_member),
                       kv::with_version(std::move(member), parts_.replica->version()), deadline, to,
                       /*while_behind=*/true);
}

// ---- calls from the engine ------------------------------------------------------------------------------------

void KvServiceImpl::serve(Request& request) {
  const ReadRequest read = read_of(request);
  if (read.kind == ReadKind::hash_kv) {
    compaction_.begin();  // hashing a large store uses the same slices
  }
  if (read.kind != ReadKind::lease_list && read.kind != ReadKind::alarm_list && read.kind != ReadKind::auth) {
    reads_.serve(request);
    return;
  }
  kv::Reply reply{.failure = check_read(*parts_.store, read), .revision = revision()};
  if (reply.failure == Failure::none && read.kind == ReadKind::auth) {
    const std::optional<auth::Request> asked = auth::read_request(read.bytes.substr(1));
    QUORATE_ASSERT(asked.has_value(), "this node has encoded it", request.number);
    const auto operation = static_cast<auth::Operation>(read.bytes.front());
    reply.failure = kv::failure_of(parts_.store->auth().read(operation, *asked, reply.body));
  } else if (reply.failure == Failure::none) {
    reply.body = read.kind == ReadKind::lease_list ? lease_list() : alarm_list(read.bytes);
  }
  parts_.finish(request, KvParts::answer_of(std::move(reply)));
}

/// Members send each other only one kind of query: HashKV, to compare their data.
bool KvServiceImpl::answer_member(Request& question) {
  question.operation = operation_of_node(ReadKind::hash_kv);
  serve(question);
  return true;
}

Buffer KvServiceImpl::lease_list() const {
  std::vector<std::int64_t> ids;
  if (std::optional<std::vector<std::int64_t>> in_order = engine_.expiry().by_expiry()) {
    ids = std::move(*in_order);
  } else {
    for (const kv::LeaseInfo& lease : parts_.store->leases()) {
      ids.push_back(lease.id);
    }
  }
  return lease_list_reply(ids);
}

Buffer KvServiceImpl::alarm_list(ByteView request) const {
  codec::AlarmRequest asked;
  const bool is_read = codec::read_request(request, asked);
  QUORATE_ASSERT(is_read, "the request was decoded when it arrived", request.size());
  std::vector<codec::AlarmMember> alarms;
  for (const kv::Alarm& alarm : parts_.store->alarms()) {
    if (asked.alarm == codec::AlarmRequest::none || asked.alarm == alarm.type) {
      alarms.push_back({alarm.member, alarm.type});
    }
  }
  return codec::encode_alarm_reply(alarms);
}

std::optional<FailureCode> KvServiceImpl::check_caller(const Request& request) const {
  const auth::AuthState& state = parts_.store->auth();
  if (!state.is_enabled()) {
    return std::nullopt;
  }
  Failure failure = Failure::none;
  if (request.kind == RequestKind::member_change) {
    const std::string caller = decode_member_change(request.bytes.view())->caller;
    failure = caller.empty() ? Failure::none : kv::failure_of(state.check_root(auth::read_caller(caller)));
  } else {
    const LeaseQuestion question = *read_lease_question(request.bytes.view());
    failure = kv::failure_of(state.check_user(question.caller));
    if (failure == Failure::none && request.kind == RequestKind::renew) {
      failure = parts_.store->may_use_lease(question.caller, question.id, auth::Access::write);
    }
  }
  return failure == Failure::none ? std::nullopt : std::optional<FailureCode>(failure);
}

Outcome KvServiceImpl::check_write(std::uint8_t kind, ByteView request) {
  const auth::Caller caller = unpack(kind, request);
  const auto command = static_cast<CommandKind>(kind);
  const std::uint64_t cost = quota_cost(command, request);
  // There is nearly never an alarm, and then alarms() allocates nothing.
  const Outcome outcome = check_alarms(parts_.store->alarms(), command, /*may_grow=*/cost > 0);
  return outcome == Outcome::ok ? quota_.check(caller, command, request, cost) : outcome;
}

/// The leader decides a lease's TTL, because it depends on flags that may differ between members.
std::uint64_t KvServiceImpl::decide(std::uint8_t kind, ByteView request) const {
  unpack(kind, request);
  codec::LeaseGrantRequest grant;
  if (static_cast<CommandKind>(kind) != CommandKind::lease_grant || !codec::read_request(request, grant)) {
    return 0;
  }
  return static_cast<std::uint64_t>(granted_lease_ttl(parts_.settings, grant.ttl));
}

// ---- leases ---------------------------------------------------------------------------------------------------

std::vector<Expiring> KvServiceImpl::expiring() const {
  std::vector<Expiring> leases;
  for (const kv::LeaseInfo& lease : parts_.store->leases()) {
    leases.push_back({lease.id, std::chrono::seconds(lease.granted_ttl)});
  }
  return leases;
}

std::optional<std::int64_t> KvServiceImpl::id_in(ByteView question) const {
  const std::optional<LeaseQuestion> read = read_lease_question(question);
  return read ? std::optional(read->id) : std::nullopt;
}

Buffer KvServiceImpl::describe(const Request& question, std::int64_t id, const ExpiryTimes::View& times) const {
  if (question.kind == RequestKind::renew) {
    return keep_alive_reply(id, times);
  }
  const bool wants_keys = read_lease_question(question.bytes.view())->keys;
  return time_to_live_reply(id, times, wants_keys ? parts_.store->lease_keys(id) : std::vector<Buffer>());
}

ServiceState::OwnCommand KvServiceImpl::end_of(std::int64_t id) const {
  return {std::to_underlying(CommandKind::lease_revoke), codec::encode_request(codec::LeaseRevokeRequest{.id = id})};
}

// ---- events of the store ------------------------------------------------------------------------------------

void KvServiceImpl::on_reply(const kv::RequestOrigin& origin, kv::Reply reply) {
  Request* request = engine_.on_applied(origin);
  if (request == nullptr) {
    return;
  }
  std::uint8_t kind = request->operation;
  ByteView bytes = request->bytes.view();
  unpack(kind, bytes);
  codec::CompactionRequest compaction;
  const bool waits_for_removal = kind == std::to_underlying(CommandKind::compact) && reply.failure == Failure::none &&
                                 codec::read_request(bytes, compaction) && compaction.physical;
  Answer answer = KvParts::answer_of(std::move(reply));
  waits_for_removal ? compaction_.wait(*request, std::move(answer)) : engine_.complete(*request, std::move(answer));
}

void KvServiceImpl::on_events(std::int64_t revision, std::span<const kv::Event> events) {
  watchers_.on_applied(revision, events);
  if (parts_.store != nullptr && parts_.store->is_index_due()) {
    compaction_.begin();  // saving the index uses the same slices
  }
}

void KvServiceImpl::on_first_events(std::int64_t revision, std::span<const kv::Event> events) {
  watchers_.on_first_events(revision, events);
}

void KvServiceImpl::on_lease_granted(const kv::LeaseInfo& lease) {
  ++parts_.kv_stats.leases_granted;
  parts_.kv_stats.lease_ttls.add(lease.granted_ttl);
  engine_.expiry().on_created({lease.id, std::chrono::seconds(lease.granted_ttl)});
}

void KvServiceImpl::on_lease_revoked(std::int64_t lease) {
  ++parts_.kv_stats.leases_revoked;
  engine_.expiry().on_removed(lease);
}

void KvServiceImpl::on_auth_changed(ByteView logged_out) {
  if (!logged_out.empty()) {
    tokens_.end_tokens_of(logged_out);
  }
  if (parts_.store == nullptr) {
    return;
  }
  if (!parts_.store->auth().is_enabled()) {
    tokens_.clear();
  }
  watchers_.on_auth_changed();
}

void KvServiceImpl::on_token(ByteView user, ByteView token, WallTime since) {
  const std::chrono::milliseconds age(parts_.clock.wall().unix_ms - since.unix_ms);
  tokens_.add(user, token, age, parts_.clock.now());
}

void KvServiceImpl::on_replaced(std::int64_t revision) {
  tokens_.clear();  // passwords may have changed meanwhile
  on_auth_changed({});
  engine_.on_state_replaced();
  watchers_.on_replaced(revision);
  versions_.check();
  on_compacted(revision);
}

void KvServiceImpl::on_compacted(std::int64_t) {
  if (parts_.store != nullptr) {
    compaction_.on_applied();
  }
}

}  // namespace quorate::service
