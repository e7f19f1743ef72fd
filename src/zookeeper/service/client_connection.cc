#include "zookeeper/service/client_connection.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "zookeeper/service/connection_context.h"
#include "zookeeper/service/session_timeout.h"
#include "zookeeper/tree/read.h"
#include "zookeeper/tree/write.h"
#include "zookeeper/tree/write_request.h"

namespace quorate::zookeeper {

using tree::ErrorCode;
using tree::EventType;
using tree::Operation;

namespace {

/// A write is held back if more than this many reads are queued before it; see ClientConnection::must_wait().
constexpr std::size_t kManyReads = 32;
/// The same for the expected bytes of their large responses, which could not wait for memory once the write is sent.
constexpr std::size_t kManyResponseBytes = 128U << 10;
constexpr std::size_t kLargeResponseBytes = 4U << 10;
// If the responses and events that are held back exceed this size, reads pause until the leader has confirmed the
// session.
constexpr std::size_t kManyHeldBytes = 4U << 20;
// Above this many held-back bytes, the connection is closed. A hard limit is needed because, unlike reads, events
// cannot be paused.
constexpr std::size_t kMaxHeldBytes = 64U << 20;

}  // namespace

ClientConnection::ClientConnection(const ConnectionContext& node, std::uint64_t number, const ZnodeConnect& request,
                                   std::string password, const std::vector<tree::Identity>& identities,
                                   ZnodeClient& client)
    : node_(node),
      number_(number),
      client_(&client),
      identities_(std::make_shared<const std::string>(tree::Caller::encode(identities))),
      password_(std::move(password)),
      last_zxid_seen_(request.last_zxid_seen),
      requested_session_(request.session) {
  timeout_ = negotiate_session_timeout(node.tree.config(), request.timeout_ms);
  heard_ = requested_ = confirmed_ = node.tree.now();
  if (last_zxid_seen_ <= node_.tree.store().zxid() && !node_.refused_restores.is_barred(requested_session_, heard_)) {
    propose_connect();
    return;
  }
  // This server may only be lagging, so it catches up before it refuses the client.
  connecting_ = node_.tree.engine().barrier_read(
      service::RequestEngine::ReadConsistency::linearizable, Instant::max(),
      node_.table.callback<&ClientConnection::on_caught_up, const service::Response&>(number_));
}

void ClientConnection::on_caught_up(const service::Response& response) {
  connecting_ = 0;
  if (response.outcome != service::Outcome::ok ||
      node_.refused_restores.is_barred(requested_session_, node_.tree.now())) {
    end(DisconnectReason::unavailable);
  } else if (requested_session_ != 0 && node_.tree.store().find_session(requested_session_) == nullptr) {
    end(DisconnectReason::session_expired);
  } else if (last_zxid_seen_ > node_.tree.store().zxid()) {
    end(DisconnectReason::behind);
  } else {
    propose_connect();
  }
}

void ClientConnection::propose_connect() {
  connecting_ = node_.writes.connect(number_, {.session = requested_session_,
                                               .timeout_ms = static_cast<std::int32_t>(timeout_.count()),
                                               .password = password_});
}

void ClientConnection::on_connected(const tree::Reply& reply) {
  if (reply.error != ErrorCode::ok) {
    end(DisconnectReason::session_expired);
    return;
  }
  session_ = reply.session;
  node_.table.set_session(number_, session_);
  connect_index_ = node_.tree.store().find_session(session_)->connect_index;
  if (node_.config_node.must_client_wait()) {
    node_.table.defer_connect(number_);
  } else {
    complete_connect();
  }
}

void ClientConnection::complete_connect() {
  // Connecting may have taken so long that the session has expired.
  awaits_confirmation_ = !is_confirmed();
  if (awaits_confirmation_) {
    renew();
    return;
  }
  client_->on_connected(
      {.id = session_, .timeout_ms = static_cast<std::int32_t>(timeout_.count()), .password = password_});
}

void ClientConnection::set_identities(std::vector<tree::Identity> identities) {
  identities_ = std::make_shared<const std::string>(tree::Caller::encode(identities));
}

// ---- the order of requests ------------------------------------------------------------------------------------

ClientConnection::Kind ClientConnection::kind_of(std::int32_t operation) const {
  if (tree::is_write(operation) || operation == std::to_underlying(Operation::close_session)) {
    return Kind::write;
  }
  if (operation == std::to_underlying(Operation::reconfigure)) {
    // If reconfiguration is disabled, submit the request as a write, so that the store rejects it and consumes a zxid.
    return node_.tree.config().members != nullptr ? Kind::reconfiguration : Kind::write;
  }
  const bool is_linearizable = node_.tree.config().linearizable_reads && tree::is_read(operation);
  return is_linearizable || operation == std::to_underlying(Operation::sync) ? Kind::sync : Kind::local;
}

void ClientConnection::submit(std::int32_t xid, std::int32_t operation, Buffer body) {
  if (client_ == nullptr) {
    return;
  }
  QUORATE_ASSERT(session_ != 0, "requests come after on_connected()", number_);
  operations_.push_back({.xid = xid, .operation = operation, .kind = kind_of(operation), .body = std::move(body)});
  node_.table.on_request_queued();
  ClientRequest& request = operations_.back();
  if (request.kind == Kind::write &&
      has_invalid_acl(static_cast<Operation>(operation), request.body.view(), tree::Caller(*identities_))) {
    request.kind = Kind::local;
    request.error = ErrorCode::invalid_acl;
  }
  if (request.kind == Kind::write && !has_space_for(request)) {
    request.kind = Kind::local;
    request.error = ErrorCode::quota_exceeded;  // ZooKeeper has no code for a full disk: its server exits
  }
  if (node_.auditor != nullptr && request.error != ErrorCode::ok) {
    node_.auditor->on_ended({session_, identities_, operation, request.body}, AuditedWrite::Result::failure);
  }
  if (request.kind == Kind::write) {
    if (operation == std::to_underlying(Operation::reconfigure)) {
      request.error = ErrorCode::reconfiguration_disabled;
    }
    request.sequence = ++last_sequence_;
    request.identities = identities_;
    ++unsent_;
    const bool follows_few_reads =
        operations_.size() - in_log_ - unsent_ <= kManyReads && large_response_bytes_ <= kManyResponseBytes;
    const bool is_next = unsent_ == 1 && syncs_ == 0 && !is_waiting_;
    if (is_next && follows_few_reads) {
      send(request);
    }
  } else if (request.kind == Kind::sync) {
    using enum service::RequestEngine::ReadConsistency;
    request.ticket = node_.tree.engine().barrier_read(
        linearizable, Instant::max(),
        node_.table.callback<&ClientConnection::on_synced, const service::Response&>(number_));
    ++syncs_;
  } else if (request.kind == Kind::reconfiguration) {
    node_.reconfiguration.submit(number_, {session_, identities_, operation, request.body});
    ++syncs_;
  }
  if (const std::size_t bytes = operations_.size() > 1 ? expected_bytes(request) : 0; bytes > kLargeResponseBytes) {
    request.large_response_bytes = bytes;
    large_response_bytes_ += bytes;
  }
  run();
}

bool ClientConnection::has_space_for(const ClientRequest& write) {
  group::Replica& replica = *node_.tree.context().replica;
  if (!replica.has_pressure() || !tree::is_write(write.operation)) {
    return true;
  }
  const tree::Growth growth = growth_of(node_.tree.store().tree(), static_cast<Operation>(write.operation),
                                        write.body.view(), tree::Caller(*identities_));
  if (growth == tree::Growth::rewrite && replica.admit_write(group::WriteKind::rewrite, write.body.size())) {
    return true;
  }
  return growth == tree::Growth::none || replica.admit_write(group::WriteKind::growth, write.body.size());
}

void ClientConnection::refuse(std::int32_t xid, ErrorCode error) {
  if (client_ != nullptr) {
    operations_.push_back({.xid = xid, .kind = Kind::local, .error = error});
    node_.table.on_request_queued();
    run();
  }
}

void ClientConnection::send(ClientRequest& write) {
  --unsent_;
  count_in_log(1);
  write.ticket = kCollected;
  collected_.push_back(&write);
  if (collected_.size() == ClientWrites::kMaxBatchWrites) {
    send_collected();
  } else if (collected_.size() == 1) {
    node_.tree.context().loop.defer(node_.table.callback<&ClientConnection::send_collected>(number_));
  }
}

void ClientConnection::count_in_log(std::int64_t more) {
  in_log_ += static_cast<std::size_t>(more);
  node_.writes.count(more);
}

void ClientConnection::send_collected() {
  node_.writes.send({.connection = number_, .session = session_, .connect_index = connect_index_}, collected_);
  collected_.clear();
}

void ClientConnection::send_waiting() {
  std::size_t reads = 0;
  std::size_t bytes = 0;
  for (auto request = operations_.begin(); unsent_ > 0 && request != operations_.end(); ++request) {
    reads += request->kind == Kind::write ? 0 : 1;
    bytes += request->large_response_bytes;
    const bool follows_many_reads = reads > kManyReads || bytes > kManyResponseBytes;
    if (request->holds_back() || is_waiting_ || follows_many_reads) {
      return;
    }
    if (request->kind == Kind::write && request->ticket == 0) {
      send(*request);
    }
  }
}

/// True if the next read should wait, for backpressure or fairness. Never true while this client has a write in flight:
/// a delayed read could then observe a write that the client sent after it.
bool ClientConnection::must_wait(const ClientRequest& next) {
  if (in_log_ > 0) {
    return false;
  }
  if (held_bytes_ > kManyHeldBytes || !client_->accepts_responses() || !node_.reads.has_time(number_)) {
    return true;
  }
  return client_->is_short_of_memory() && !client_->admit_response(expected_bytes(next));
}

std::size_t ClientConnection::expected_bytes(const ClientRequest& request) const {
  return expected_response_bytes(node_.tree.store().tree(), static_cast<Operation>(request.operation),
                                 request.body.view());
}

void ClientConnection::run() {
  if (std::exchange(is_running_, true)) {
    return;  // reentrant call: a client callback has submitted a request
  }
  while (client_ != nullptr && !operations_.empty()) {
    const ClientRequest& first = operations_.front();
    if (first.kind == Kind::write || first.holds_back() || !node_.reads.may_read(number_)) {
      break;
    }
    is_waiting_ = must_wait(first);
    if (is_waiting_) {
      break;
    }
    const ClientRequest request = std::move(operations_.front());
    operations_.pop_front();
    node_.table.on_request_done();
    large_response_bytes_ -= request.large_response_bytes;
    execute(request);
  }
  is_running_ = false;
  if (client_ != nullptr && !operations_.empty() && operations_.front().ticket == 0) {
    send_waiting();
  }
}

void ClientConnection::on_write_done(std::optional<AppliedWrite> applied) {
  if (!applied) {
    end(DisconnectReason::unavailable);
    return;
  }
  const Ticket ticket = applied->ticket;
  tree::Reply& reply = applied->reply;
  if (ticket == connecting_) {
    connecting_ = 0;
    on_connected(reply);
    return;
  }
  const auto request = std::ranges::find(operations_, ticket, &ClientRequest::ticket);
  QUORATE_ASSERT(request != operations_.end(), "only writes that wait are reported", ticket);
  if (reply.is_out_of_order) {
    request->ticket = 0;
    ++unsent_;
    count_in_log(-1);
    return;
  }
  if (reply.error == ErrorCode::session_expired || reply.error == ErrorCode::session_moved) {
    end(reply.error == ErrorCode::session_expired ? DisconnectReason::session_expired
                                                  : DisconnectReason::session_moved);
    return;
  }
  QUORATE_ASSERT(request == operations_.begin(), "a client's writes are applied in order", ticket);
  const ClientRequest done = std::move(operations_.front());
  operations_.pop_front();
  node_.table.on_request_done();
  count_in_log(-1);
  const bool ends_session = done.operation == std::to_underlying(Operation::close_session);
  if (ends_session) {
    // Responses are held back while the session's renewal is overdue. The session has ended now, so release them.
    confirmed_ = node_.tree.now();
    release_held();
  }
  respond(done.xid, reply.zxid, done.error == ErrorCode::ok ? reply.error : done.error, std::move(reply.body), {},
          reply.work);
  if (ends_session) {
    end(DisconnectReason::session_closed);
  }
  run();
}

void ClientConnection::on_synced(const service::Response& response) {
  if (response.outcome != service::Outcome::ok) {
    end(DisconnectReason::unavailable);
    return;
  }
  // Syncs may finish out of order. A finished sync also satisfies all earlier ones, so the oldest is marked as done.
  const auto first = std::ranges::find_if(
      operations_, [](const ClientRequest& request) { return request.kind == Kind::sync && !request.is_done; });
  QUORATE_ASSERT(first != operations_.end(), "each sync ends once", number_);
  first->is_done = true;
  --syncs_;
  run();
}

void ClientConnection::on_reconfigured(const Reconfiguration::Result& result) {
  if (!result) {
    end(DisconnectReason::unavailable);
    return;
  }
  const auto request = std::ranges::find_if(
      operations_, [](const ClientRequest& one) { return one.kind == Kind::reconfiguration && !one.is_done; });
  QUORATE_ASSERT(request != operations_.end(), "each reconfiguration ends once", number_);
  request->is_done = true;
  request->error = result->error;
  request->body = Buffer::copy_of(result->body);
  --syncs_;
  run();
}

bool ClientConnection::is_connecting_for(Duration time) const {
  return connecting_ != 0 && node_.tree.now() - requested_ >= time;
}

bool ClientConnection::is_closing_session() const {
  return !operations_.empty() && operations_.front().operation == std::to_underlying(Operation::close_session) &&
         operations_.front().ticket != 0;
}

bool ClientConnection::is_full() const {
  return operations_.size() >= node_.tree.config().max_pending_per_connection || held_bytes_ > kManyHeldBytes ||
         (!operations_.empty() && node_.writes.is_busy());
}

// ---- to the client --------------------------------------------------------------------------------------------

void ClientConnection::respond(std::int32_t xid, std::int64_t zxid, ErrorCode error, Buffer body,
                               std::shared_ptr<tree::LongResponse> long_body, std::uint64_t work) {
  if (client_ == nullptr) {
    return;
  }
  ZnodeResponse response{.xid = xid,
                         .zxid = zxid,
                         .error = error,
                         .body = error == ErrorCode::ok ? std::move(body) : Buffer(),
                         .long_body = std::move(long_body),
                         .work = work};
  if (held_.empty() && is_confirmed()) {
    client_->on_response(response);
    return;
  }
  hold({.response = std::move(response), .event = std::nullopt, .path = {}});
}

void ClientConnection::on_event(EventType type, std::int64_t zxid, ByteView path, tree::AclId acl) {
  const tree::Caller caller(*identities_, node_.tree.config().skips_acl);
  if (caller.may(tree::Permission::read, acl, node_.tree.store().tree().acls())) {
    report(type, zxid, path);
  }
}

void ClientConnection::report(EventType type, std::int64_t zxid, ByteView path) {
  if (client_ == nullptr) {
    return;
  }
  const ZnodeEvent event{.zxid = zxid, .type = type, .path = path};
  if (held_.empty() && is_confirmed()) {
    client_->on_event(event);
    return;
  }
  hold({.response = {}, .event = event, .path = std::string(path)});
}

std::size_t ClientConnection::Held::bytes() const {
  constexpr std::size_t kLongResponseBytes = 1U << 20;  // a long response may pin this much of the tree's old state
  return (response.long_body ? kLongResponseBytes : response.body.size()) + path.size() + sizeof(Held);
}

void ClientConnection::hold(Held held) {
  held_bytes_ += held.bytes();
  held_.push_back(std::move(held));
  if (held_bytes_ > kMaxHeldBytes) {
    end(DisconnectReason::unavailable);
    return;
  }
  if (heard_ > requested_) {
    // Renew only if the client has sent a message since the last renewal. Otherwise events would keep a silent client's
    // session alive.
    renew();
  }
}

void ClientConnection::release_held() {
  while (client_ != nullptr && !held_.empty() && is_confirmed()) {
    Held next = std::move(held_.front());
    held_.pop_front();
    held_bytes_ -= next.bytes();
    if (next.event) {
      next.event->path = next.path;
      client_->on_event(*next.event);
    } else {
      client_->on_response(next.response);
    }
  }
}

// ---- session renewal ------------------------------------------------------------------------------------------

bool ClientConnection::is_confirmed() const { return node_.tree.now() - confirmed_ <= timeout_ / 2; }

void ClientConnection::touch() {
  heard_ = node_.tree.now();
  const bool is_due = session_ != 0 && heard_ - confirmed_ >= timeout_ / kRenewalsPerTimeout;
  const bool is_renewing = is_renewal_due_ || renewal_ != 0;
  if (client_ != nullptr && is_due && !is_renewing) {
    is_renewal_due_ = true;
    node_.renewals.add(number_);
  }
}

void ClientConnection::renew_if_due() {
  is_renewal_due_ = false;
  if (client_ != nullptr && heard_ > requested_) {
    renew();
  }
}

void ClientConnection::renew() {
  if (renewal_ == 0 && session_ != 0) {
    requested_ = node_.tree.now();
    // Without a deadline, the engine's timeout applies, except behind a long apply.
    const Instant deadline =
        timeout_ / 2 > node_.tree.config().request_timeout ? Instant::max() : requested_ + timeout_ / 2;
    renewal_ = node_.tree.engine().query_expiry(
        service::RequestKind::renew, Buffer::adopt(tree::session_key(session_)), deadline,
        node_.table.callback<&ClientConnection::on_renewed, const service::Response&>(number_));
  }
}

void ClientConnection::on_renewed(const service::Response& response) {
  renewal_ = 0;
  if (response.outcome != service::Outcome::ok || response.body.empty()) {
    if (!held_.empty() || awaits_confirmation_) {
      end(DisconnectReason::unavailable);
    }
    return;
  }
  if (static_cast<service::LeaseExpiryTimes::State>(response.body.view().front()) !=
      service::LeaseExpiryTimes::State::live) {
    end(DisconnectReason::session_expired);
    return;
  }
  confirmed_ = requested_;
  if (awaits_confirmation_) {
    complete_connect();
    return;
  }
  release_held();
  if (client_ != nullptr && !held_.empty() && heard_ > requested_) {
    renew();
  }
  run();
}

// ---- closing --------------------------------------------------------------------------------------------------

void ClientConnection::end(DisconnectReason reason) {
  const bool is_session_unknown = awaits_confirmation_ && requested_session_ == 0;
  if (is_session_unknown && reason == DisconnectReason::session_expired) {
    reason = DisconnectReason::unavailable;  // the client has never heard of its new session, so it just tries again
  }
  if (ZnodeClient* const client = client_; client != nullptr) {
    leave();
    client->on_closed(reason);
  }
}

void ClientConnection::close() {
  if (client_ != nullptr) {
    // Submit the pending writes first: a client may send closeSession and close its socket without waiting for the
    // response.
    send_collected();
    leave();
  }
}

void ClientConnection::leave() {
  client_ = nullptr;
  node_.watch_removal.begin(number_);
  for (const Ticket ticket : {connecting_, renewal_}) {
    if (ticket != 0) {
      node_.tree.engine().abandon(ticket);
    }
  }
  // A batch has one ticket, so the auditor must see all its writes before the first is abandoned.
  for (const ClientRequest& request : operations_) {
    const bool is_sent = request.kind == Kind::write && request.ticket != 0 && request.ticket != kCollected;
    if (node_.auditor != nullptr && is_sent) {
      node_.auditor->on_abandoned(request.ticket, {session_, request.identities, request.operation, request.body});
    }
  }
  for (const ClientRequest& request : operations_) {
    if (request.ticket != 0) {
      node_.tree.engine().abandon(request.ticket);
    }
  }
  count_in_log(-static_cast<std::int64_t>(in_log_));
  node_.table.release(number_);
}

}  // namespace quorate::zookeeper
