#include "net/peer/framing/reassembler.h"

#include <algorithm>

#include "net/peer/framing/fragment.h"

namespace quorate::peer {
namespace {

/// Counted for each incomplete message, so that tiny ones are bounded too.
constexpr std::size_t kOverheadBytes = 128;

}  // namespace

void Reassembler::discard() {
  partials_.clear();
  held_bytes_ = 0;
}

void Reassembler::on_position(std::uint64_t position) {
  const bool repeats = std::exchange(is_new_connection_, false) && position < received_;
  repeated_bytes_ = repeats ? received_ - position : 0;
  if (position > received_) {
    discard();  // the sender has discarded frames, or they were lost
  }
  received_ = position + repeated_bytes_;
}

Reassembler::Found Reassembler::add(Frame& frame) {
  const std::uint64_t bytes = kFrameHeaderBytes + frame.body.size();
  if (repeated_bytes_ > 0) {
    repeated_bytes_ -= std::min(bytes, repeated_bytes_);
    return Found::nothing;
  }
  received_ += bytes;
  return frame.type == FrameType::fragment ? add_fragment(frame) : Found::message;
}

Reassembler::Found Reassembler::add_fragment(Frame& frame) {
  codec::Reader reader(frame.body.view());
  const FragmentHeader header = read_fragment_header(reader);
  const bool is_valid = reader.ok() && header.message_bytes <= max_message_bytes_ &&
                        header.offset + reader.remaining() <= header.message_bytes;
  if (!is_valid) {
    return Found::damaged;
  }
  const auto message_bytes = static_cast<std::size_t>(header.message_bytes);
  const Partials::key_type lane{frame.channel, frame.group};
  auto partial = partials_.find(lane);
  if (partial != partials_.end() && partial->second.message < header.message) {
    erase(std::exchange(partial, partials_.end()));
  }
  const bool fits = held_bytes_ + message_bytes + kOverheadBytes <= max_held_bytes_;
  if (partial == partials_.end() && header.offset == 0 && fits) {
    partial = partials_.emplace(lane, Partial{.message = header.message, .message_bytes = message_bytes}).first;
    partial->second.bytes.reserve(message_bytes);
    held_bytes_ += message_bytes + kOverheadBytes;
  }
  if (partial == partials_.end()) {
    return Found::nothing;
  }
  Partial& held = partial->second;
  const bool is_next =
      held.message == header.message && held.message_bytes == message_bytes && held.bytes.size() == header.offset;
  if (!is_next) {
    return Found::nothing;
  }
  held.bytes.append(frame.body.view().substr(reader.offset()));
  if (held.bytes.size() < message_bytes) {
    return Found::nothing;
  }
  frame.body = Buffer::adopt(std::move(held.bytes));
  erase(partial);
  return Found::message;
}

void Reassembler::erase(Partials::iterator partial) {
  held_bytes_ -= partial->second.message_bytes + kOverheadBytes;
  partials_.erase(partial);
}

}  // namespace quorate::peer
