#pragma once
// A node tells all its peers about itself and its links. This is appended to a heartbeat once per silence limit, and
// at once after a change; less often with 16 peers or more. Heartbeats may be lost, so it is always complete.
// docs/internals/formats/peer.md describes the format. Pure.

#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"

namespace quorate::peer {

/// A link that is up.
struct LinkSummary {
  NodeId node;
  Incarnation incarnation;  ///< of `node`
  Duration round_trip{};    ///< the median of the last heartbeats, including the delays of both event loops
  Duration age{};           ///< how long the link has been up
  bool can_relay = false;   ///< the link is direct, and both its ends use detours
  std::string ip{};         ///< Gossip::ip of `node`

  friend bool operator==(const LinkSummary&, const LinkSummary&) = default;
};

struct Gossip {
  bool uses_detours = false;
  std::vector<LinkSummary> links{};  ///< sorted by node
  std::string condition{};           ///< opaque to the links; see Mesh::set_condition()
  std::string ip{};                  ///< where the node accepts connections (announced_addresses.h); empty: unknown

  /// Null if the node has no link to `node`.
  [[nodiscard]] const LinkSummary* find(NodeId node) const;

  friend bool operator==(const Gossip&, const Gossip&) = default;
};

/// The result is never empty.
[[nodiscard]] std::string encode_gossip(const Gossip& gossip);
/// Returns nullopt if the bytes are malformed. Fields of later versions are ignored.
[[nodiscard]] std::optional<Gossip> decode_gossip(ByteView bytes);

}  // namespace quorate::peer
