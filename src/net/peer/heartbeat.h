#pragma once
// The body of a heartbeat and of its answer. docs/internals/formats/peer.md describes the bytes. Pure.

#include <cstdint>
#include <optional>

#include "base/bytes.h"

namespace quorate::peer {

struct Heartbeat {
  std::uint64_t sent_at = 0;  ///< the sender's clock in nanoseconds: only the sender compares it
  std::uint64_t echo = 0;     ///< `sent_at` of the last heartbeat or answer that the sender has received; 0: none
  std::uint64_t held = 0;     ///< nanoseconds between receiving the echoed frame and sending this one
  std::optional<std::uint64_t> wall_ms{};  ///< the sender's wall clock; older versions do not send it
  bool is_keepalive = false;               ///< the sender's loop is busy. The other fields are 0
};

[[nodiscard]] Buffer encode_heartbeat(const Heartbeat& heartbeat);
/// Nothing if it is too short.
[[nodiscard]] std::optional<Heartbeat> decode_heartbeat(ByteView body);

}  // namespace quorate::peer
