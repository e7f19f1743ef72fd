#include "net/rpc/http2/server_call.h"

#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/total_size.h"
#include "net/rpc/http2/inbound_flow.h"
#include "net/rpc/http2/outbound_flow.h"
#include "net/rpc/request_buffer.h"

namespace quorate::rpc {
namespace {

constexpr std::size_t kPooledCalls = 1024;
// Calls with larger headers are not pooled, as they would keep that memory.
constexpr std::size_t kPooledHeaderBytes = 2048;
constexpr std::size_t kPooledPieces = 16;
// Limits the status text, so that it fits in a header block that clients accept.
constexpr std::size_t kMaxTextBytes = 2048;

std::vector<std::unique_ptr<ServerCall>>& pool_of_this_thread() {
  thread_local std::vector<std::unique_ptr<ServerCall>> pool;
  return pool;
}

}  // namespace

std::unique_ptr<ServerCall> ServerCall::take(InboundFlow& inbound, OutboundFlow& outbound, Output& output,
                                             std::int32_t stream, Instant now) {
  auto& pool = pool_of_this_thread();
  std::unique_ptr<ServerCall> call;
  if (pool.empty()) {
    call = std::make_unique<ServerCall>();
  } else {
    call = std::move(pool.back());
    pool.pop_back();
  }
  call->inbound_ = &inbound;
  call->outbound_ = &outbound;
  call->output_ = &output;
  call->stream_ = stream;
  call->began_ = now;
  call->delivery.waits_since = now;
  call->response.progressed = now;
  return call;
}

void ServerCall::give_back(std::unique_ptr<ServerCall> call) {
  auto& pool = pool_of_this_thread();
  if (pool.size() < kPooledCalls && call->headers.size_bytes() <= kPooledHeaderBytes &&
      call->queue.capacity() <= kPooledPieces) {
    call->clear();
    pool.push_back(std::move(call));
  }
}

void ServerCall::clear() {
  owner = nullptr;
  inbound_ = nullptr;
  outbound_ = nullptr;
  output_ = nullptr;
  headers.clear();
  http.reset();
  reader.reset();
  std::string().swap(held);  // frees the memory, which an assignment would keep
  delivery = {};
  charge = {};
  queue.clear();
  response = {};
}

std::string_view ServerCall::remote() const { return output_->remote(); }
std::string_view ServerCall::peer_common_name() const { return output_->peer_common_name(); }
ByteView ServerCall::peer_certificates() const { return output_->peer_certificates(); }
std::string_view ServerCall::certificate_name() const { return output_->certificate_name(); }

std::size_t ServerCall::partial_bytes() const {
  return http != nullptr ? memory_of_request(http->request.body) : reader.held_bytes();
}

std::size_t ServerCall::request_bytes() const {
  return memory_of_request(held) + partial_bytes() + charge.kept_bytes + charge.passed_bytes;
}

bool ServerCall::waits_for_client() const {
  if (is_finished() || charge.wanted_bytes > 0 || delivery.is_held()) {
    return false;
  }
  if (http != nullptr) {
    return !delivery.is_half_closed;
  }
  const bool lacks_request = delivery.stage == Delivery::Stage::awaits_message && !method().client_streams;
  return lacks_request || !reader.at_boundary();
}

void ServerCall::begin_message(std::size_t size) {
  QUORATE_ASSERT(!is_finished() && response.missing_bytes == 0, "one message after the other", stream_,
                 response.missing_bytes);
  outbound_->enqueue(*this, {.prefix_size = kMessagePrefixBytes, .prefix = message_prefix(size)});
  response.missing_bytes = size;
  outbound_->part_queued(*this);
}

void ServerCall::add_part(Buffer bytes) {
  QUORATE_ASSERT(!is_finished() && bytes.size() <= response.missing_bytes, "a message is as long as it was said to be",
                 stream_, bytes.size(), response.missing_bytes);
  if (bytes.empty()) {
    return;
  }
  response.missing_bytes -= bytes.size();
  outbound_->enqueue(*this, {.bytes = std::move(bytes)});
  outbound_->part_queued(*this);
}

void ServerCall::send(std::span<const Buffer> parts) {
  QUORATE_ASSERT(!is_finished() && response.missing_bytes == 0, "a finished call sends nothing", stream_,
                 response.missing_bytes);
  const std::size_t size = total_size(parts);
  ResponseQueue::Piece first;
  first.prefix = message_prefix(size);
  first.prefix_size = kMessagePrefixBytes;
  if (!parts.empty()) {
    first.bytes = parts.front();
    parts = parts.subspan(1);
  }
  outbound_->enqueue(*this, std::move(first));
  for (const Buffer& part : parts) {
    if (!part.empty()) {
      outbound_->enqueue(*this, {.bytes = part});
    }
  }
  outbound_->message_queued(*this);
}

std::size_t ServerCall::unsent_bytes() const {
  const std::size_t unsent = outbound_->unsent_bytes_of(*this);
  if (unsent > kResumeBelowBytes) {
    outbound_->note_congestion(*this);
  }
  return unsent;
}

void ServerCall::resume_messages() {
  if (delivery.holds.remove(Hold::paused)) {
    inbound_->deliver_later(*this);
  }
}

void ServerCall::finish(Code code, std::string_view text) { end(ResponseState::End::finished, code, text); }

void ServerCall::refuse(std::string_view text) { end(ResponseState::End::refused, Code::unavailable, text); }

void ServerCall::end(ResponseState::End how, Code code, std::string_view text) {
  QUORATE_ASSERT(!is_finished(), "a call finishes once", stream_);
  response.end = how;
  response.code = code;
  if (!text.empty()) {
    response.text = percent_encode(text.substr(0, kMaxTextBytes));
  }
  inbound_->release_slot(*this);
  outbound_->call_finished(*this);
}

void ServerCall::send_client_away() { output_->send_client_away(); }

}  // namespace quorate::rpc
