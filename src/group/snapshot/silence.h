#pragma once
// When one side of a snapshot transfer gives up on the other. Both sides exchange urgent messages while a chunk is on
// its way, so a slow link causes no silence.

#include <algorithm>
#include <optional>

#include "base/time.h"
#include "group/snapshot_limits.h"

namespace quorate::group {

struct Silence {
  Instant heard;                        ///< when the last message of the session arrived
  std::optional<Instant> linked_since;  ///< none: the link is down
  bool blocks_others = false;           ///< another transfer waits for this one's snapshot slot

  /// A peer with a link gets `stall_timeout` to respond. An outage may last longer, unless it delays other transfers.
  [[nodiscard]] bool is_too_long(Instant now, const SnapshotLimits& limits) const {
    if (now - heard > limits.max_pause()) {
      return true;
    }
    if (linked_since) {
      return now - std::max(heard, *linked_since) > limits.stall_timeout;
    }
    return blocks_others && now - heard > limits.stall_timeout;
  }
};

}  // namespace quorate::group
