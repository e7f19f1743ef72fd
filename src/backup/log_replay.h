#pragma once
// Feeds the archived log of one window to a state.
//
// Invariant: each entry is applied once, and in order. The log of another history is an error. Blocking.

#include <functional>

#include "backup/catalog.h"
#include "group/state_machine/offline_state.h"

namespace quorate::backup {

struct LogReplay {
  LogPoint after{};  ///< the position of the state; the window must reach back to it
  LogIndex last{};
  /// Applies an entry to the state. Its payload points into `segment`.
  std::function<Status(const Entry& entry, const Buffer& segment)> apply{};
  /// True to end before `last`.
  std::function<bool()> is_done = [] { return false; };
};

/// After a success, the state's record store has all that was applied.
[[nodiscard]] Status replay_log(ObjectStore& store, const Window& window, group::OfflineState& state,
                                const LogReplay& replay);

/// Applies a command like apply_entry(), and meanwhile passes the key of each change to `on_change`.
[[nodiscard]] Status apply_observed(group::OfflineState& state, EntryId id, const Buffer& command,
                                    std::function<void(ByteView key)> on_change);

}  // namespace quorate::backup
