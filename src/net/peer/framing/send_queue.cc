#include "net/peer/framing/send_queue.h"

#include <algorithm>

#include "base/assert.h"
#include "base/total_size.h"
#include "net/peer/framing/fragment.h"

namespace quorate::peer {
namespace {

/// Bulk data can be sent again, so it may use only part of the queue. The rest is reserved for small messages and
/// forwarded requests. The window may use half of that part.
constexpr std::size_t kBulkPart = 4;
constexpr std::size_t kStepsPerWindow = 8;
constexpr std::size_t kMinFragmentBytes = 4096;

/// The link asks for an acknowledgement after this many bytes.
std::size_t step_of(std::size_t window) { return std::max(window / kStepsPerWindow, kMinFragmentBytes); }

/// Appends the bytes from `offset` to `offset + size` of the concatenated `parts` to `slices`.
void append_slices(std::span<const Buffer> parts, std::size_t offset, std::size_t size, std::vector<Buffer>& slices) {
  for (const Buffer& part : parts) {
    const std::size_t skipped = std::min(offset, part.size());
    const std::size_t taken = std::min(size, part.size() - skipped);
    if (taken > 0) {
      slices.push_back(part.slice(skipped, taken));
    }
    offset -= skipped;
    size -= taken;
  }
}

}  // namespace

SendQueue::SendQueue(const Config& config)
    : config_(config), window_({config.max_bytes / kBulkPart / 2, config.heartbeat_interval, config.silence_limit}) {}

std::uint64_t SendQueue::restart(Instant now, std::vector<Buffer>& chunks) {
  window_.restart(now);
  if (retained_.empty()) {
    last_progress_ = now;
  }
  requested_ = acknowledged_;
  for (const Retained& retained : retained_) {
    chunks.push_back(retained.chunk);
  }
  return retained_from_;
}

void SendQueue::discard() {
  lanes_.clear();
  schedule_ = {};
  waiting_bytes_ = 0;
  batch_.clear();
  retained_ = {};
  discarded_bytes_ += sent_ - acknowledged_;
  retained_from_ = acknowledged_ = requested_ = sent_;
}

std::size_t SendQueue::in_flight() const { return static_cast<std::size_t>(sent_ - acknowledged_) + batch_.bytes(); }

/// A lane without messages may exceed the part for bulk data. Otherwise one group could keep all others out.
bool SendQueue::has_room(LaneId lane, std::size_t bytes, bool is_bulk, std::size_t unsent) const {
  const std::size_t retained = std::max(static_cast<std::size_t>(sent_ - retained_from_), unsent);
  const std::size_t held = waiting_bytes_ + batch_.bytes() + retained;
  const std::size_t total = held + bytes + kFrameHeaderBytes;
  if (!is_bulk || total <= config_.max_bytes / kBulkPart) {
    return total <= config_.max_bytes;
  }
  return !lanes_.contains(lane) && held <= config_.max_bytes / 2 && total <= config_.max_bytes;
}

void SendQueue::add(Instant now, LaneId lane, std::span<const Buffer> parts) {
  const std::size_t bytes = total_size(parts);
  const std::size_t window = window_.at(now);
  const bool leaves_at_once = lanes_.empty() && in_flight() < window && batch_.bytes() + bytes <= step_of(window);
  if (leaves_at_once) {
    append(FrameType::message, lane, parts);
    return;
  }
  const auto [found, is_new] = lanes_.try_emplace(lane);
  if (is_new) {
    schedule_.push_back(lane);
  }
  found->second.messages.push_back({++last_number_, bytes, {parts.begin(), parts.end()}});
  waiting_bytes_ += kFrameHeaderBytes + bytes;
}

void SendQueue::add_urgent(LaneId lane, std::span<const Buffer> parts) { append(FrameType::message, lane, parts); }

void SendQueue::append(FrameType type, LaneId lane, std::span<const Buffer> parts) {
  batch_.add(Frame{.type = type, .channel = lane.first, .group = lane.second, .sender = config_.sender}, parts);
}

bool SendQueue::take(Instant now, std::vector<Buffer>& chunks) {
  const std::size_t window = window_.at(now);
  const std::size_t step = step_of(window);
  const auto unrequested = [this] { return sent_ + batch_.bytes() - requested_; };
  while (!lanes_.empty() && in_flight() < window && unrequested() < step) {
    serve_next_lane(std::max(step / lanes_.size(), kMinFragmentBytes));
  }
  sent_ += batch_.bytes();
  for (const Buffer& chunk : batch_.chunks()) {
    chunks.push_back(chunk);
    retained_.push_back({chunk, sent_});
  }
  batch_.clear();
  return unrequested() >= step;
}

void SendQueue::serve_next_lane(std::size_t quantum) {
  const LaneId id = schedule_.front();
  schedule_.pop_front();
  Lane& lane = lanes_.at(id);
  for (std::size_t used = 0; used < quantum && !lane.messages.empty();) {
    used += kFrameHeaderBytes + append_from(id, lane, std::max(quantum - used, kMinFragmentBytes));
  }
  if (lane.messages.empty()) {
    lanes_.erase(id);
  } else {
    schedule_.push_back(id);
  }
}

std::size_t SendQueue::append_from(LaneId id, Lane& lane, std::size_t max_bytes) {
  const Message& message = lane.messages.front();
  const std::size_t bytes = std::min(message.bytes - lane.offset, max_bytes);
  if (bytes == message.bytes) {
    append(FrameType::message, id, message.parts);
  } else {
    std::vector<Buffer> parts{encode_fragment_header({message.number, message.bytes, lane.offset})};
    append_slices(message.parts, lane.offset, bytes, parts);
    append(FrameType::fragment, id, parts);
  }
  lane.offset += bytes;
  waiting_bytes_ -= bytes;
  if (lane.offset == message.bytes) {
    lane.messages.pop_front();
    lane.offset = 0;
    waiting_bytes_ -= kFrameHeaderBytes;
  }
  return bytes;
}

void SendQueue::on_heartbeat_sent(Instant now, bool is_request) {
  window_.on_heartbeat_sent(now, in_flight());
  if (is_request) {
    requested_ = sent_;
  }
}

void SendQueue::on_acknowledged(Instant now, std::uint64_t position, bool is_peer_saturated) {
  position = std::min(position, sent_);
  if (position > acknowledged_ || position == sent_) {
    last_progress_ = now;
  }
  if (position <= acknowledged_) {
    return;
  }
  window_.on_acknowledged(now, position - acknowledged_, is_peer_saturated);
  acknowledged_ = position;
  requested_ = std::max(requested_, position);
  while (!retained_.empty() && retained_.front().until <= position) {
    retained_from_ = retained_.front().until;
    retained_.pop_front();
  }
  if (retained_.empty()) {
    retained_from_ = sent_;
  }
}

}  // namespace quorate::peer
