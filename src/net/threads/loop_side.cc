#include "net/threads/loop_side.h"

#include <memory>
#include <variant>

#include "net/threads/remote_session.h"

namespace quorate::threads {

RemoteStream::~RemoteStream() {
  if (side_.streams_.find(id()) != nullptr) {
    side_.streams_.close(id());
    side_.emit(command::Close{id()});
  }
}

Payload RemoteStream::add_payload(std::span<const Buffer> chunks) {
  const Payload payload = side_.commands_.add_payload(chunks);
  queued_bytes_ += payload.size;
  return payload;
}

void RemoteStream::send(std::span<const Buffer> chunks) { side_.emit(command::Write{id(), add_payload(chunks)}); }

void RemoteStream::set_reading(bool reads) { side_.emit(command::SetReading{id(), reads}); }

void RemoteStream::handle(event::Received& received) { client_->on_bytes(std::move(received.bytes)); }

void RemoteStream::handle(const event::Http2Began& /*began*/) {
  auto session = std::make_unique<RemoteSession>(*this);
  session_ = session.get();
  client_->replace_session(std::move(session));
}

void RemoteStream::handle(const event::Checkpoint& checkpoint) { side_.emit(command::Confirm{id(), checkpoint.bytes}); }

void RemoteStream::handle(const event::Report& report) {
  queued_bytes_ -= report.taken_bytes;
  socket_bytes_ = report.unsent_bytes;
  if (session_ != nullptr) {
    session_->handle(report);
  }
  client_->count_traffic(report.received_bytes, report.sent_bytes);
  // Later bytes may be on their way. Waiting for them too could starve a producer on a busy connection.
  if (session_ == nullptr && socket_bytes_ == 0) {
    client_->on_drained();
  }
}

void RemoteStream::handle(const event::Reserve& reserve) { session_->handle(reserve); }

void RemoteStream::handle(const event::Aborted& aborted) {
  aborted.is_stream ? client_->on_stream_reset(aborted.reason) : client_->on_connection_ended(aborted.reason);
}

void RemoteStream::handle(const event::Closed& closed) {
  side_.streams_.close(id());  // the thread may already have reused the slot
  client_->on_closed(closed.reason, accepted_.remote + ": closed");
}

template <class Event>
void LoopSide::handle(Event& one, const Events& batch) {
  if constexpr (requires { one.connection; }) {
    RemoteStream* const* const stream = streams_.find(one.connection);
    if (stream == nullptr) {
      return;
    }
    if constexpr (requires { one.call; }) {
      (*stream)->session_->begin(calls_.open(one.call), one, batch);
    } else {
      (*stream)->handle(one);
    }
  } else if (RemoteCall* const call = calls_.find(one.call)) {
    call->session().handle(one, *call);
  }
}

void LoopSide::handle(Events& events) {
  for (Events::Event& one : events.list) {
    std::visit([&](auto& known) { handle(known, events); }, one);
  }
}

void LoopSide::handle(event::Accepted& accepted, const Events& /*batch*/) {
  const Id id = accepted.connection;
  const std::string remote = accepted.remote;
  auto stream = std::make_unique<RemoteStream>(*this, std::move(accepted));
  streams_.open(id) = stream.get();
  if (accepts_) {
    Client& client = listener_.on_accepted(std::move(stream), remote);
    if (RemoteStream* const* const kept = streams_.find(id)) {
      (*kept)->client_ = &client;
    }
  }
}

Commands LoopSide::take_commands() {
  Commands next;
  next.list.reserve(commands_.list.size());
  next.bytes.reserve(commands_.bytes.size());
  return std::exchange(commands_, std::move(next));
}

}  // namespace quorate::threads
