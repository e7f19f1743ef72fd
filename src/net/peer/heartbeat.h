#pragma once
// The body of a heartbeat or a heartbeat response. docs/internals/formats/peer.md describes the format. Pure.

#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "net/peer/disk_ancestry.h"

namespace quorate::peer {

/// Positions in the two directions of a link (framing/send_queue.h).
struct LinkPositions {
  std::uint64_t next = 0;      ///< of the sender's next frame with a message or a fragment
  std::uint64_t received = 0;  ///< acknowledges the other direction up to here
};

struct Heartbeat {
  std::uint64_t sent_at = 0;  ///< the sender's clock in nanoseconds; only the sender interprets it
  std::uint64_t echo = 0;     ///< `sent_at` of the last heartbeat or response that the sender received; 0: none
  std::uint64_t held = 0;     ///< nanoseconds from receiving the echoed frame to sending this frame
  std::optional<std::uint64_t> wall_ms{};    ///< the sender's wall clock
  bool is_keepalive = false;                 ///< true if sent for a busy event loop; the other fields are then 0
  ByteView gossip{};                         ///< see gossip.h; empty in most heartbeats
  std::optional<DiskProgress> disk{};        ///< of the sender; set if both nodes check their history
  std::optional<LinkPositions> positions{};  ///< set except in a keepalive
  bool is_saturated = false;                 ///< messages of the sender wait for its window
  bool is_loaded = false;                    ///< frames in flight may have delayed this one
};

[[nodiscard]] Buffer encode_heartbeat(const Heartbeat& heartbeat);
/// Returns nullopt if the body is too short. The result points into `body`.
[[nodiscard]] std::optional<Heartbeat> decode_heartbeat(ByteView body);

}  // namespace quorate::peer
