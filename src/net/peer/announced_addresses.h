#pragma once
// The IP addresses that gossip has given for one peer. Each node announces its own, and its peers repeat it. So a peer
// that has moved is found while DNS still has its former address (docs/internals/design/network.md).
//
// Invariants:
// 1. Each member contributes one address at most, so a hostile one cannot displace those of the others.
// 2. An address is a hint for one process of the peer. It expires, and is never written to disk.
// Owned by the link's DirectProbe.

#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/time.h"

namespace quorate::peer {

struct AnnouncedAddress {
  std::string ip;
  Incarnation incarnation;  ///< of the process that has announced it

  friend bool operator==(const AnnouncedAddress&, const AnnouncedAddress&) = default;
};

class AnnouncedAddresses {
 public:
  /// Longer than DNS usually caches a name. After that, the address may belong to a stranger.
  static constexpr Duration kLifetime = std::chrono::minutes(10);

  /// Returns true if `source` has not given this address before.
  bool note(NodeId source, const AnnouncedAddress& address, Instant now);
  /// The distinct addresses that have not expired, those of the newest process first.
  [[nodiscard]] std::vector<AnnouncedAddress> current(Instant now) const;

 private:
  struct Entry {
    AnnouncedAddress address;
    Instant expires_at;
  };
  std::map<NodeId, Entry> by_source_;
};

/// The address that a node announces: `local_ip`, which one of its connections has, unless it listens only elsewhere.
[[nodiscard]] std::string ip_to_announce(std::string_view local_ip, std::span<const std::string> listen_addresses);

}  // namespace quorate::peer
