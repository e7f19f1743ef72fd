#pragma once
// The initial content of a member's log when its state comes from a backup, or from a parent group (as in a split).
//
// Pure functions; used by the restore command before the node's first start, and when a parent creates a group.

#include <utility>
#include <vector>

#include "consensus/contract/membership_codec.h"
#include "group/state_machine/record_space.h"
#include "wal/log.h"

namespace quorate::group {

/// The log begins after this entry, which represents the whole backup.
inline constexpr EntryId kRestoredEntry{LogIndex(1), Term(1)};

/// Returns the first frame of the log. It makes the log look like that of a member which installed a snapshot ending at
/// kRestoredEntry. `state` must be consensus::CoreFactory::state_after_snapshot(kRestoredEntry).
[[nodiscard]] inline std::vector<wal::LogOp> restored_log(const consensus::Membership& membership, Buffer state) {
  wal::LogOp begin{.kind = wal::LogOp::Kind::reset_to, .generation = kFirstGeneration};
  begin.entry.id = kRestoredEntry;
  begin.blob = consensus::encode_membership(membership);
  wal::LogOp state_op{.kind = wal::LogOp::Kind::set_state};
  state_op.blob = std::move(state);
  std::vector<wal::LogOp> ops;
  ops.push_back(std::move(begin));
  ops.push_back(std::move(state_op));
  return ops;
}

/// Builds the log entry for a command that is to be applied on top of the restored state. The new cluster commits it
/// again. `number` counts these commands from 1.
[[nodiscard]] inline wal::LogOp restored_command(std::uint64_t number, Buffer command) {
  return {.kind = wal::LogOp::Kind::put,
          .entry = {.id = {LogIndex(kRestoredEntry.index.value() + number), kRestoredEntry.term},
                    .kind = std::to_underlying(consensus::EntryKind::command),
                    .payload = std::move(command)}};
}

}  // namespace quorate::group
