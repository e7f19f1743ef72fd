#include "net/rpc/websocket/frames.h"

#include <algorithm>
#include <utility>

namespace quorate::rpc {
namespace {

constexpr std::size_t kFixedHeadBytes = 2;
constexpr std::size_t kMaskBytes = 4;
constexpr std::size_t kMaxShortLength = 125;  // also the longest payload of a control frame
constexpr std::size_t kLengthIn2Bytes = 126;
constexpr std::size_t kLengthIn8Bytes = 127;

std::size_t short_length_of(const std::string& head) { return static_cast<unsigned char>(head[1]) & 0x7FU; }

std::size_t bytes_of_long_length(std::size_t short_length) {
  if (short_length == kLengthIn8Bytes) {
    return 8;
  }
  if (short_length == kLengthIn2Bytes) {
    return 2;
  }
  return 0;
}

}  // namespace

bool FrameReader::has_head() const {
  return head_.size() >= kFixedHeadBytes &&
         head_.size() == kFixedHeadBytes + bytes_of_long_length(short_length_of(head_)) + kMaskBytes;
}

std::size_t FrameReader::announced_bytes() const {
  if (!is_in_message_) {
    return 0;
  }
  const bool is_in_last_frame = has_head() && !is_control() && is_last();
  const std::uint64_t left = is_in_last_frame ? length_ - taken_ : UINT64_MAX;
  return message_.size() +
         static_cast<std::size_t>(std::min<std::uint64_t>(left, max_message_bytes_ - message_.size()));
}

FrameReader::Event FrameReader::next(ByteView& input, std::string& content) {
  Event event = Event::needs_more;
  while (event == Event::needs_more && !input.empty()) {
    if (has_head()) {
      std::string& payload = is_control() ? control_ : message_;
      const ByteView mask = ByteView(head_).substr(head_.size() - kMaskBytes);
      const ByteView part = input.substr(0, static_cast<std::size_t>(length_ - taken_));
      for (const char byte : part) {
        payload.push_back(static_cast<char>(byte ^ mask[taken_++ % kMaskBytes]));
      }
      input.remove_prefix(part.size());
    } else {
      head_.push_back(input.front());
      input.remove_prefix(1);
      if (head_.size() == kFixedHeadBytes && (head_[1] & 0x80) == 0) {
        return Event::invalid;  // clients must mask their frames
      }
      if (!has_head()) {
        continue;
      }
      event = begin_frame();
    }
    if (event == Event::needs_more && taken_ == length_) {
      event = end_frame(content);
    }
  }
  return event;
}

FrameReader::Event FrameReader::begin_frame() {
  const std::size_t long_bytes = bytes_of_long_length(short_length_of(head_));
  length_ = long_bytes == 0 ? short_length_of(head_) : 0;
  for (const char byte : ByteView(head_).substr(kFixedHeadBytes, long_bytes)) {
    length_ = length_ << 8 | static_cast<unsigned char>(byte);
  }
  taken_ = 0;
  if ((head_[0] & 0x70) != 0) {  // the reserved bits, which only extensions use
    return Event::invalid;
  }
  if (is_control()) {
    return opcode() <= Opcode::pong && is_last() && length_ <= kMaxShortLength ? Event::needs_more : Event::invalid;
  }
  if (opcode() > Opcode::binary || (opcode() == Opcode::continuation) != is_in_message_) {
    return Event::invalid;
  }
  is_in_message_ = true;
  return length_ > max_message_bytes_ - message_.size() ? Event::too_large : Event::needs_more;
}

FrameReader::Event FrameReader::end_frame(std::string& content) {
  Event event = Event::needs_more;
  if (is_control()) {
    if (opcode() == Opcode::ping) {
      event = Event::ping;
    } else if (opcode() == Opcode::close) {
      event = Event::close;
    }
    content = std::exchange(control_, {});
  } else if (is_last()) {
    event = Event::message;
    content = std::exchange(message_, {});
    is_in_message_ = false;
  }
  head_.clear();
  return event;
}

std::string websocket_frame(Opcode opcode, ByteView content, bool is_last) {
  const std::uint64_t size = content.size();
  std::size_t short_length = kLengthIn8Bytes;
  if (size <= kMaxShortLength) {
    short_length = content.size();
  } else if (size <= UINT16_MAX) {
    short_length = kLengthIn2Bytes;
  }
  std::string frame = {static_cast<char>((is_last ? 0x80 : 0) | std::to_underlying(opcode)),
                       static_cast<char>(short_length)};
  for (std::size_t left = bytes_of_long_length(short_length); left > 0; --left) {
    frame.push_back(static_cast<char>(size >> (8 * (left - 1))));
  }
  frame.append(content);
  return frame;
}

}  // namespace quorate::rpc
