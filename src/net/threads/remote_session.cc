#include "net/threads/remote_session.h"

#include <algorithm>
#include <memory>

#include "net/rpc/client_memory.h"

namespace quorate::threads {
namespace {

constexpr std::size_t kContinuedAtATime = 256;  // calls per loop iteration
constexpr std::size_t kKeptMetadataBytes = 256;

/// Includes the list's node and the block's header, because messages may be empty.
std::size_t memory_of(const Buffer& message) { return message.size() + 96; }

}  // namespace

RemoteSession::~RemoteSession() {
  is_calling_ = true;
  while (!calls_.empty()) {
    handle(event::CallGone(), *calls_.back());
  }
}

rpc::MemoryUse RemoteSession::memory_use() const {
  rpc::MemoryUse use = thread_memory_;
  use.kept += message_bytes_ + calls_.size() * sizeof(RemoteCall) + await_room_.size() * sizeof(Id);
  use.reserved += granted_bytes_;
  use.shared += shared_bytes_;
  return use;
}

void RemoteSession::handle(const event::Reserve& reserve) {
  wanted_bytes_ = reserve.bytes;
  if (client().reserve(wanted_bytes_)) {
    on_reserved();
    client().count_memory();
  }
}

void RemoteSession::on_reserved() {
  granted_bytes_ += wanted_bytes_;
  emit(command::Grant{stream_.id(), wanted_bytes_});
}

// ---- the lifetime of a call

void RemoteSession::add(RemoteCall& call, Id id) {
  call.session_ = this;
  call.id_ = id;
  call.index_ = calls_.size();
  call.owner = nullptr;
  call.state_ = {};
  calls_.push_back(&call);
}

void RemoteSession::begin(RemoteCall& call, const event::CallBegan& began, const Events& batch) {
  add(call, began.call);
  call.method_ = began.method;
  call.began_ = began.began;
  call.deadline_ = began.deadline;
  call.metadata_.assign(batch.bytes, began.metadata_offset, began.metadata_size);
  call.state_.is_long_stream =
      began.method->server_streams && (began.method->client_streams || began.method->is_long_lived);
  grpc_.handler.on_call(call);
}

void RemoteSession::begin(RemoteCall& call, event::HttpRequested& requested, const Events& /*batch*/) {
  add(call, requested.call);
  const auto responder = std::make_shared<RemoteResponder>(call);
  call.responder_ = responder;
  grpc_.http.on_request(std::move(*requested.request), responder);
}

void RemoteSession::handle(const event::CallGone& /*gone*/, RemoteCall& call) {
  if (const std::shared_ptr<RemoteResponder> responder = call.responder_) {
    responder->call_ = nullptr;
    if (responder->producer_ != nullptr) {
      responder->producer_->on_client_gone();
    }
  } else {
    grpc_.handler.on_call_gone(call);
  }
  remove(call);
}

void RemoteSession::remove(RemoteCall& call) {
  calls_.back()->index_ = call.index_;
  calls_[call.index_] = calls_.back();
  calls_.pop_back();
  side_.calls_.close(call.id_);
  for (; !call.held_.empty(); call.held_.pop_front()) {
    message_bytes_ -= memory_of(call.held_.front());
  }
  if (call.metadata_.capacity() > kKeptMetadataBytes) {
    std::string().swap(call.metadata_);
  }
  call.session_ = nullptr;
  call.responder_.reset();
}

// ---- requests

bool RemoteSession::may_deliver(const RemoteCall& call) {
  // Each message may cause a response, so a client must read those before it can send more.
  if (call.state_.is_paused) {
    return false;
  }
  if (!call.method_->client_streams || call.state_.unacknowledged_bytes == 0) {
    return true;
  }
  return (call.state_.unacknowledged_bytes <= rpc::kMaxUnreadBytes && has_room()) ||
         unsent_bytes_of(call) <= rpc::kResumeBelowBytes;
}

void RemoteSession::handle(event::Message& message, RemoteCall& call) {
  if (call.held_.empty() && may_deliver(call)) {
    grpc_.handler.on_message(call, std::move(message.bytes));
    return;
  }
  if (call.held_.empty()) {
    emit(command::SetPaused{call.id_, true});
  }
  message_bytes_ += memory_of(call.held_.emplace_back(std::move(message.bytes)));
}

void RemoteSession::handle(const event::HalfClosed& /*half_closed*/, RemoteCall& call) {
  if (call.held_.empty() && !call.state_.is_paused) {
    grpc_.handler.on_half_close(call);
  } else {
    call.state_.holds_half_close = true;
  }
}

// ---- responses

void RemoteSession::send(RemoteCall& call, std::span<const Buffer> parts, bool is_part) {
  const Payload payload = stream_.add_payload(parts);
  if (grpc_.memory != nullptr && payload.parts > 0) {
    for (const Buffer& part : parts) {
      if (rpc::SharedBytes::Reference shared = grpc_.memory->shared().add(part)) {
        side_.commands_.shared.push_back(std::move(shared));
        shared_bytes_ += part.size();
      }
    }
  }
  call.state_.unacknowledged_bytes += payload.size;
  emit(command::Send{stream_.id(), call.id_, payload, is_part});
  if (stream_.queued_bytes_ > rpc::kResumeBelowBytes) {
    request_flush();  // so that the port accounts for the memory before the thread reports it
  }
}

/// The rule is that of rpc::OutboundFlow::has_room_for().
std::size_t RemoteSession::unsent_bytes_of(const RemoteCall& call) {
  RemoteCall::State& state = call.state_;
  const bool may_pass = !state.is_long_stream || unsent_bytes() <= 2 * grpc_.limits.max_unsent_bytes;
  const bool fits = has_room() || (state.unacknowledged_bytes == 0 && may_pass);
  const std::size_t unsent = fits ? state.unacknowledged_bytes : unsent_bytes();
  if (unsent > rpc::kResumeBelowBytes) {
    state.is_congested = true;
    if (!fits && !std::exchange(state.awaits_room, true)) {
      await_room_.push_back(call.id_);
    }
  }
  return unsent;
}

void RemoteSession::handle(const event::Acknowledged& acknowledged, RemoteCall& call) {
  call.state_.unacknowledged_bytes -= acknowledged.bytes;
  if (call.state_.is_congested) {
    continue_later(call);
  }
}

void RemoteSession::handle(const event::Report& report) {
  thread_memory_ = report.memory;
  granted_bytes_ -= report.granted_bytes;
  shared_bytes_ = std::min(shared_bytes_, stream_.queued_bytes_);
  if (wants_flush()) {
    request_flush();
  }
}

// ---- calls that have waited

void RemoteSession::continue_later(RemoteCall& call) {
  if (!std::exchange(call.state_.awaits_flush, true)) {
    to_continue_.push_back(call.id_);
  }
  request_flush();
}

void RemoteSession::request_flush() {
  if (!is_calling_) {
    stream_.client_->request_flush();
  }
}

bool RemoteSession::wants_flush() const { return !to_continue_.empty() || (!await_room_.empty() && has_room()); }

bool RemoteSession::flush() {
  is_calling_ = true;
  for (std::size_t left = kContinuedAtATime; left > 0 && wants_flush(); --left) {
    const bool got_room = !await_room_.empty() && has_room();
    std::deque<Id>& queue = got_room ? await_room_ : to_continue_;
    RemoteCall* const call = side_.calls_.find(queue.front());
    queue.pop_front();
    if (call != nullptr) {
      (got_room ? call->state_.awaits_room : call->state_.awaits_flush) = false;
      continue_call(*call);
    }
  }
  is_calling_ = false;
  if (wants_flush()) {
    stream_.client_->request_later_flush();
  }
  return true;
}

/// The handler may end the call in any callback. The object then stays as it is until the next batch of events.
void RemoteSession::continue_call(RemoteCall& call) {
  const auto is_open = [&call] { return call.session_ != nullptr; };
  if (call.state_.is_congested && unsent_bytes_of(call) <= rpc::kResumeBelowBytes) {
    call.state_.is_congested = false;
    if (const std::shared_ptr<RemoteResponder> responder = call.responder_; responder == nullptr) {
      grpc_.handler.on_writable(call);
    } else if (responder->producer_ != nullptr) {
      responder->producer_->on_writable();
    }
  }
  while (is_open() && !call.held_.empty() && may_deliver(call)) {
    Buffer message = std::move(call.held_.front());
    call.held_.pop_front();
    message_bytes_ -= memory_of(message);
    if (call.held_.empty()) {
      emit(command::SetPaused{call.id_, false});
    }
    grpc_.handler.on_message(call, std::move(message));
  }
  const bool has_delivered_all = is_open() && call.held_.empty() && !call.state_.is_paused;
  if (has_delivered_all && std::exchange(call.state_.holds_half_close, false)) {
    grpc_.handler.on_half_close(call);
  }
}

}  // namespace quorate::threads
