#include "net/threads/thread_connection.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "net/rpc/connection/sniffing_connection.h"
#include "net/rpc/http2/server_call.h"

namespace quorate::threads {
namespace {

constexpr std::string_view kHttp2Preface = "PRI * HTTP/2.0\r\n";
constexpr std::uint64_t kLockstepBytes = 256;

}  // namespace

ThreadConnection::~ThreadConnection() {
  session_.reset();  // emits the end of its calls
  side_.emit(event::Closed{id_, closed_.value_or(env::CloseReason::local)});
}

// ---- reading

void ThreadConnection::on_bytes(Buffer bytes) {
  if (is_closing_ || closed_) {
    return;
  }
  if (read_ == 0 && side_.grpc_ && bytes.view().starts_with(kHttp2Preface)) {
    side_.emit(event::Http2Began{id_});
    session_ = rpc::make_connection(side_.grpc_->limits, *this, *this, *this);
    session_->hold_handshake(true);  // until the loop answers with command::HoldHandshake
  }
  const std::size_t size = bytes.size();
  if (session_ == nullptr) {
    side_.emit(event::Received{id_, std::move(bytes)}, size);
  } else {
    report_.received_bytes += size;
    is_closing_ = !session_->receive(std::move(bytes), side_.clock_.now());
    side_.events_.weight += size;  // the loop must soon count incomplete requests, although they cause no events
    request_report();
    request_flush();
  }
  read_ += size;
  if (is_in_lockstep() || read_ - checkpoint_ >= read_ahead_bytes() / 2) {
    side_.emit(event::Checkpoint{id_, static_cast<std::size_t>(read_ - checkpoint_)});
    checkpoint_ = read_;
  }
  update_reading();
  side_.post_if_full();
}

/// A client such as `nc` sends a short request, half-closes its socket, and waits for the response. Reading that end
/// closes the connection. So the loop must first get the chance to respond, or to pause reading.
bool ThreadConnection::is_in_lockstep() const { return session_ == nullptr && confirmed_ < kLockstepBytes; }

/// Without HTTP/2's flow control, each connection that waits for memory holds what was read ahead.
std::size_t ThreadConnection::read_ahead_bytes() const {
  return session_ != nullptr ? kReadAheadBytes : kReadAheadBytes / 8;
}

void ThreadConnection::update_reading() {
  if (!closed_) {
    stream_->set_reading(loop_reads_ && read_ - confirmed_ < (is_in_lockstep() ? 1 : read_ahead_bytes()));
  }
}

void ThreadConnection::execute(const command::SetReading& set) {
  loop_reads_ = set.reads;
  update_reading();
}

void ThreadConnection::execute(const command::Confirm& confirm) {
  confirmed_ += confirm.bytes;
  update_reading();
}

rpc::ClientMemory* ThreadConnection::memory() const { return side_.grpc_->memory; }

bool ThreadConnection::reserve(std::size_t bytes) {
  side_.emit(event::Reserve{id_, bytes});
  return false;
}

void ThreadConnection::execute(const command::Grant& grant) {
  report_.granted_bytes += grant.bytes;
  session_->on_reserved();
  request_flush();
}

// ---- calls

const rpc::Method* ThreadConnection::find(std::string_view path) const { return side_.grpc_->handler.find(path); }

bool ThreadConnection::serves(std::string_view service) const { return side_.grpc_->handler.serves(service); }

void ThreadConnection::on_call(rpc::Call& call) {
  ThreadCall& opened = side_.open_call();
  opened.call = &call;
  call.owner = &opened;
  std::string& bytes = side_.events_.bytes;
  const std::size_t offset = bytes.size();
  static_cast<const rpc::ServerCall&>(call).headers.append_metadata(bytes);
  const std::size_t size = bytes.size() - offset;
  side_.emit(event::CallBegan{id_, opened.id, &call.method(), call.began(), call.deadline(), offset, size}, size);
}

void ThreadConnection::on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) {
  ThreadCall& opened = side_.open_call();
  opened.responder = std::move(responder);
  opened.responder->set_producer(&opened);
  std::size_t size = request.target.size() + request.body.size();
  for (const auto& header : request.headers) {
    size += sizeof header + header.first.size() + header.second.size();
  }
  side_.emit(event::HttpRequested{id_, opened.id, std::make_unique<rpc::HttpRequest>(std::move(request))}, size);
}

// ---- writing

void ThreadConnection::send(std::span<const Buffer> chunks) {
  if (!closed_) {
    stream_->send(chunks);
    needs_sample_ = true;
  }
}

void ThreadConnection::write(std::span<const Buffer> chunks) {
  for (const Buffer& chunk : chunks) {
    report_.sent_bytes += chunk.size();
  }
  send(chunks);
}

void ThreadConnection::on_drained() {
  request_report();
  if (session_ != nullptr && (is_closing_ || session_->on_drained())) {
    request_flush();
  }
}

void ThreadConnection::request_flush() {
  if (!std::exchange(awaits_flush_, true)) {
    side_.request_flush(id_);
  }
}

void ThreadConnection::request_later_flush() {
  if (!next_iteration_.is_armed()) {
    next_iteration_.arm(side_.clock_.now());
  }
}

bool ThreadConnection::flush() {
  awaits_flush_ = false;
  request_report();
  if (closed_ || !session_->flush()) {
    return false;
  }
  return !is_closing_ || stream_->unsent_bytes() > 0;
}

// ---- reports

void ThreadConnection::count_taken(std::size_t bytes) {
  report_.taken_bytes += bytes;
  request_report();
}

void ThreadConnection::request_report() {
  if (!std::exchange(awaits_report_, true)) {
    side_.to_report_.push_back(id_);
  }
}

void ThreadConnection::report() {
  awaits_report_ = false;
  const event::Report last = report_;
  report_.unsent_bytes = stream_->unsent_bytes();
  report_.memory = session_ == nullptr ? rpc::MemoryUse() : session_->memory_use();
  const rpc::MemoryUse& use = report_.memory;
  const auto distance = [](std::size_t a, std::size_t b) { return a < b ? b - a : a - b; };
  const std::size_t change =
      last.taken_bytes + last.received_bytes + last.sent_bytes + distance(last.unsent_bytes, report_.unsent_bytes) +
      last.granted_bytes + distance(last.memory.kept, use.kept) + distance(last.memory.reserved, use.reserved) +
      distance(last.memory.responses, use.responses) + distance(last.memory.incomplete, use.incomplete);
  if (change == 0) {
    return;
  }
  side_.emit_lazily(report_, change);
  side_.events_.weight += use.kept - std::min(use.kept, last.memory.kept);
  const bool is_http1 = session_ == nullptr && side_.grpc_;
  side_.is_urgent_ |= is_in_lockstep() || is_http1;  // the loop may be waiting to close the connection
  report_.taken_bytes = report_.granted_bytes = report_.received_bytes = report_.sent_bytes = 0;
}

void ThreadConnection::report_activity() {
  const bool is_grpc_port = side_.grpc_.has_value();
  if (!is_grpc_port && !closed_ && (needs_sample_ || !loop_reads_)) {
    const env::SocketActivity socket = stream_->activity();
    needs_sample_ = socket.has_backlog || socket.has_unread;
    side_.emit(event::Activity{id_, socket});
  }
}

void ThreadConnection::on_connection_ended(std::string_view reason) {
  side_.emit_lazily(event::Aborted{id_, reason}, 0);
}

void ThreadConnection::on_stream_reset(std::string_view reason) {
  side_.emit_lazily(event::Aborted{id_, reason, /*is_stream=*/true}, 0);
}

// ---- the end

void ThreadConnection::check_timeouts(Instant now) {
  request_report();  // a socket that accepts only a part of the output causes no event
  report_activity();
  if (session_ != nullptr && !session_->check_timeouts(now)) {
    on_closed(env::CloseReason::local, "timed out");
  }
}

void ThreadConnection::execute(const command::ShutDown& /*shut_down*/) {
  session_->shut_down();
  request_flush();
}

void ThreadConnection::execute(const command::Close& /*close*/) {
  if (session_ != nullptr && !closed_) {
    std::ignore = session_->flush();  // the responses that the loop gave before it closed the connection
  }
  on_closed(env::CloseReason::local, "closed");
}

void ThreadConnection::on_closed(env::CloseReason reason, std::string_view /*detail*/) {
  closed_ = closed_.value_or(reason);
  request_flush();
}

}  // namespace quorate::threads
