#pragma once
// Rebuilds a service's state: loads a part, and applies archived entries to it as a replica would.
//
// Invariant: after each call that succeeds, the record store has the state at position(). Blocking.

#include <optional>

#include "backup/catalog.h"
#include "group/state_machine/offline_state.h"

namespace quorate::backup {

/// Applies the next entry as a replica would. The record store is sure to have the result only after write_records().
[[nodiscard]] Status apply_entry(group::OfflineState& state, EntryId id, consensus::EntryKind kind,
                                 const Buffer& payload);
[[nodiscard]] Status write_records(group::OfflineState& state);

class Replay {
 public:
  Replay(ObjectStore& store, group::OfflineState& state) : store_(store), state_(state) {}

  [[nodiscard]] Status load(const Part& part);
  /// Applies the window's entries up to `last`, or until the state has `version`. The window must reach back to
  /// position().
  [[nodiscard]] Status run(const Window& window, LogIndex last, std::optional<std::int64_t> version = {});

  [[nodiscard]] const LogPoint& position() const { return position_; }
  /// The time of the current or last command.
  [[nodiscard]] std::int64_t time_ms() const { return time_ms_; }
  /// Equal to that of a replica at the same position. Not stable between versions.
  [[nodiscard]] std::uint64_t state_hash() const;

 private:
  [[nodiscard]] Status apply(const Entry& entry, const Buffer& segment, std::optional<std::int64_t> version);

  ObjectStore& store_;
  group::OfflineState& state_;
  LogPoint position_;
  std::int64_t time_ms_ = 0;
};

}  // namespace quorate::backup
