#include "net/rpc/http2/server_call.h"

#include <algorithm>
#include <cstring>
#include <optional>
#include <utility>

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
                                             std::int32_t stream) {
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
  return call;
}

void ServerCall::give_back(std::unique_ptr<ServerCall> call) {
  auto& pool = pool_of_this_thread();
  if (pool.size() < kPooledCalls && call->header_bytes_ <= kPooledHeaderBytes &&
      call->queue_.capacity() <= kPooledPieces) {
    call->clear();
    pool.push_back(std::move(call));
  }
}

void ServerCall::clear() {
  owner = nullptr;
  inbound_ = nullptr;
  outbound_ = nullptr;
  output_ = nullptr;
  method_ = nullptr;
  deadline_ = Instant::max();
  metadata_.clear();
  entries_.clear();
  path_.clear();
  http_method_.clear();
  http_.reset();
  encoding_.clear();
  header_bytes_ = 0;
  fields_ = {};
  reader_.reset();
  is_post_ = is_grpc_ = has_bad_timeout_ = has_message_ = is_dispatched_ = is_half_closed_ = false;
  is_paused_ = must_read_first_ = waits_for_slot_ = waits_to_decompress_ = is_resumed_ = is_counted_ = false;
  std::string().swap(held_);  // frees the memory, which an assignment would keep
  wanted_bytes_ = withheld_bytes_ = reserved_bytes_ = buffered_bytes_ = 0;
  lent_bytes_ = kept_bytes_ = passed_bytes_ = decompressed_bytes_ = 0;
  queue_.clear();
  queue_head_ = head_offset_ = queued_bytes_ = shared_bytes_ = missing_bytes_ = 0;
  has_priority_ = goes_first_ = false;
  is_submitted_ = is_deferred_ = is_finished_ = is_refused_ = false;
  congestion_ = 0;
  code_ = Code::ok;
  text_.clear();
}

std::string_view ServerCall::remote() const { return output_->remote(); }
std::string_view ServerCall::peer_common_name() const { return output_->peer_common_name(); }
ByteView ServerCall::peer_certificates() const { return output_->peer_certificates(); }
std::string_view ServerCall::certificate_name() const { return output_->certificate_name(); }

std::string_view ServerCall::metadata(std::string_view key) const {
  const std::string_view all = metadata_;
  for (const Entry& entry : entries_) {
    if (all.substr(entry.name_begin, entry.name_size) == key) {
      return all.substr(entry.value_begin, entry.value_size);
    }
  }
  return {};
}

// Each entry is the sizes of its name and its value, in two bytes each, and then both.
void ServerCall::append_metadata(std::string& text) const {
  for (const Entry& entry : entries_) {
    const std::uint16_t sizes[] = {entry.name_size, entry.value_size};
    text.append(reinterpret_cast<const char*>(sizes), sizeof sizes);
    text.append(metadata_, entry.name_begin, std::size_t{entry.name_size} + entry.value_size);
  }
}

std::string_view ServerCall::find_metadata(std::string_view text, std::string_view key) {
  while (!text.empty()) {
    std::uint16_t sizes[2];
    std::memcpy(sizes, text.data(), sizeof sizes);
    text.remove_prefix(sizeof sizes);
    if (text.substr(0, sizes[0]) == key) {
      return text.substr(sizes[0], sizes[1]);
    }
    text.remove_prefix(std::size_t{sizes[0]} + sizes[1]);
  }
  return {};
}

void ServerCall::handle_header(std::string_view name, std::string_view value, const Handler& handler, Instant now) {
  if (name.starts_with(':')) {
    if (name == ":path") {
      method_ = handler.find(value);
      if (method_ == nullptr) {
        path_ = value;
      }
    } else if (name == ":method") {
      is_post_ = value == "POST";
      http_method_ = is_post_ ? std::string_view() : value;
    } else if (name == ":authority") {
      add_metadata("host", value);
    }
    return;
  }
  if (method_ == nullptr) {  // for a plain HTTP request, all headers are kept
    add_metadata(name, value);
  }
  if (name == "content-type") {
    constexpr std::string_view kGrpc = "application/grpc";
    const bool has_suffix = value.size() > kGrpc.size() && (value[kGrpc.size()] == '+' || value[kGrpc.size()] == ';');
    is_grpc_ = value.starts_with(kGrpc) && (value.size() == kGrpc.size() || has_suffix);
  } else if (name == "grpc-timeout") {
    const std::optional<Duration> timeout = parse_timeout(value);
    has_bad_timeout_ = !timeout.has_value();
    if (timeout.has_value()) {
      deadline_ = now + *timeout;
    }
  } else if (name == "grpc-encoding") {
    encoding_ = value == "identity" ? std::string_view() : value;
  } else if (method_ != nullptr && name != "te" && !name.ends_with("accept-encoding")) {
    add_metadata(name, value);
  }
}

void ServerCall::add_metadata(std::string_view name, std::string_view value) {
  if (metadata_.size() + name.size() + value.size() > UINT16_MAX) {
    return;  // impossible, because max_header_bytes is smaller
  }
  const auto begin = static_cast<std::uint16_t>(metadata_.size());
  entries_.push_back({begin, static_cast<std::uint16_t>(name.size()), static_cast<std::uint16_t>(begin + name.size()),
                      static_cast<std::uint16_t>(value.size())});
  metadata_.append(name).append(value);
}

std::size_t ServerCall::partial_bytes() const {
  return http_ != nullptr ? memory_of_request(http_->request.body) : reader_.held_bytes();
}

std::size_t ServerCall::request_bytes() const {
  return memory_of_request(held_) + partial_bytes() + kept_bytes_ + passed_bytes_;
}

bool ServerCall::waits_for_client() const {
  if (is_finished_ || wanted_bytes_ > 0 || holds_messages()) {
    return false;
  }
  if (http_ != nullptr) {
    return !is_half_closed_;
  }
  const bool lacks_request = is_dispatched_ && !has_message_ && !method_->client_streams;
  return lacks_request || !reader_.at_boundary();
}

void ServerCall::begin_message(std::size_t size) {
  QUORATE_ASSERT(!is_finished_ && missing_bytes_ == 0, "one message after the other", stream_, missing_bytes_);
  outbound_->enqueue(*this, {.prefix_size = kMessagePrefixBytes, .prefix = message_prefix(size)});
  missing_bytes_ = size;
  outbound_->part_queued(*this);
}

void ServerCall::add_part(Buffer bytes) {
  QUORATE_ASSERT(!is_finished_ && bytes.size() <= missing_bytes_, "a message is as long as it was said to be", stream_,
                 bytes.size(), missing_bytes_);
  if (bytes.empty()) {
    return;
  }
  missing_bytes_ -= bytes.size();
  outbound_->enqueue(*this, {.bytes = std::move(bytes)});
  outbound_->part_queued(*this);
}

void ServerCall::send(std::span<const Buffer> parts) {
  QUORATE_ASSERT(!is_finished_ && missing_bytes_ == 0, "a finished call sends nothing", stream_, missing_bytes_);
  const std::size_t size = total_size(parts);
  Piece first;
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

void ServerCall::write_queued(std::size_t size, OutputBlocks& output) {
  QUORATE_ASSERT(size <= queued_bytes_, "only what is queued is written", size, queued_bytes_);
  queued_bytes_ -= size;
  while (size > 0) {
    Piece& piece = queue_[queue_head_];
    if (head_offset_ < piece.prefix_size) {
      const std::size_t part = std::min<std::size_t>(size, piece.prefix_size - head_offset_);
      output.append(ByteView(piece.prefix.data() + head_offset_, part));
      head_offset_ += part;
      size -= part;
    }
    if (size > 0 && head_offset_ >= piece.prefix_size) {
      const std::size_t begin = head_offset_ - piece.prefix_size;
      const std::size_t part = std::min(size, piece.bytes.size() - begin);
      output.append(piece.bytes, begin, part);
      if (piece.shared != nullptr) {
        shared_bytes_ -= part;
      }
      head_offset_ += part;
      size -= part;
    }
    if (head_offset_ == piece.prefix_size + piece.bytes.size()) {
      piece.shared = nullptr;
      piece.bytes = {};
      ++queue_head_;
      head_offset_ = 0;
    }
  }
  if (queued_bytes_ == 0) {
    queue_.clear();
    queue_head_ = 0;
  } else if (queue_head_ >= 64 && queue_head_ * 2 >= queue_.size()) {
    queue_.erase(queue_.begin(), queue_.begin() + static_cast<std::ptrdiff_t>(queue_head_));
    queue_head_ = 0;
  }
}

std::size_t ServerCall::unsent_bytes() const {
  const std::size_t unsent = outbound_->unsent_bytes_of(*this);
  if (unsent > kResumeBelowBytes) {
    outbound_->note_congestion(*this);
  }
  return unsent;
}

void ServerCall::resume_messages() {
  if (std::exchange(is_paused_, false)) {
    inbound_->deliver_later(*this);
  }
}

void ServerCall::finish(Code code, std::string_view text) {
  QUORATE_ASSERT(!is_finished_, "a call finishes once", stream_);
  is_finished_ = true;
  code_ = code;
  if (!text.empty()) {
    text_ = percent_encode(text.substr(0, kMaxTextBytes));
  }
  inbound_->release_slot(*this);
  outbound_->call_finished(*this);
}

void ServerCall::refuse(std::string_view text) {
  is_refused_ = true;
  finish(Code::unavailable, text);
}

void ServerCall::send_client_away() { output_->send_client_away(); }

}  // namespace quorate::rpc
