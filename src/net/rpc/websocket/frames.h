#pragma once
// Server-side WebSocket framing (RFC 6455, section 5), without extensions.
//
// Invariants:
//   1. A message's length is checked before memory is allocated for it, and memory grows only with the bytes that
//   arrived.
//   2. Parsing takes time linear in the input size.
// Pure. FrameReader is owned by one WebSocket.

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/bytes.h"
#include "net/rpc/request_buffer.h"

namespace quorate::rpc {

enum class Opcode : std::uint8_t { continuation = 0, text = 1, binary = 2, close = 8, ping = 9, pong = 10 };

class FrameReader {
 public:
  enum class Event : std::uint8_t { needs_more, message, ping, close, too_large, invalid };

  explicit FrameReader(std::size_t max_message_bytes) : max_message_bytes_(max_message_bytes) {}

  /// Consumes bytes from the front of `input` up to the next event. `content` gets the payload of a message or a ping.
  /// After close, too_large or invalid, it must not be called again.
  [[nodiscard]] Event next(ByteView& input, std::string& content);

  /// True between messages: no frame or message is partly received.
  [[nodiscard]] bool at_boundary() const { return head_.empty() && !is_in_message_; }
  [[nodiscard]] std::size_t held_bytes() const { return memory_of_request(message_); }
  /// The most bytes that the incomplete message can have at its end; 0 if there is none.
  [[nodiscard]] std::size_t announced_bytes() const;

 private:
  [[nodiscard]] bool has_head() const;
  /// Validates the frame's header. Returns needs_more if the frame is allowed, and an error event otherwise.
  [[nodiscard]] Event begin_frame();
  [[nodiscard]] Event end_frame(std::string& content);
  [[nodiscard]] Opcode opcode() const { return static_cast<Opcode>(head_[0] & 0x0F); }
  [[nodiscard]] bool is_last() const { return (head_[0] & 0x80) != 0; }
  [[nodiscard]] bool is_control() const { return opcode() >= Opcode::close; }

  std::size_t max_message_bytes_;
  std::string head_;  ///< the header of the current frame, including the mask
  std::uint64_t length_ = 0;
  std::uint64_t taken_ = 0;  ///< the bytes of the frame's payload that were read
  std::string message_;
  std::string control_;  ///< payload of a control frame, which may come between the frames of a message
  bool is_in_message_ = false;
};

/// Encodes a server frame, which is unmasked. `is_last` sets the FIN bit.
[[nodiscard]] std::string websocket_frame(Opcode opcode, ByteView content, bool is_last = true);

}  // namespace quorate::rpc
