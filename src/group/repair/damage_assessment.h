#pragma once
// Determines a replica's initial state when its node's log or records are damaged, and which kind of data loss to
// record: Loss::tail (the last log entries) or Loss::promises (the record of its votes and acknowledgements).
//
//  what is damaged                                    what the replica starts with
//  payloads of entries applied to the records    ->  the log begins after them; nothing is lost
//  a later payload                               ->  the log ends before it: Loss::tail
//  frames that may hold a newer hard state       ->  Loss::promises
//  frames that may have changed the group's log  ->  an empty replica in a new generation: Loss::promises
//  the log, which now lacks an applied entry     ->  an empty replica in a new generation: Loss::promises
//  the records, after the log was compacted      ->  an empty replica in a new generation: Loss::tail
//
// Invariants:
// 1. A core never gets an entry that the log may have removed or replaced later.
// 2. A loss is remembered until it is repaired: one frame of the log replaces the damaged part and records the loss.
//    Every later incarnation starts with that loss.
// 3. Records are not dropped before the loss is repaired: they may be the last copy.
// The log of an uninitialized replica also serves as the tombstone of a replica that has left the node.
// Pure functions. docs/internals/design/recovery.md#damaged-logs shows why this is safe.

#include <vector>

#include "consensus/contract/core.h"
#include "wal/log.h"

namespace quorate::group {

struct LogRepair {
  consensus::Loss loss;
  bool starts_uninitialized = false;  ///< neither the log nor the records can be used
  std::vector<wal::LogOp> ops;        ///< the repair, as one log frame that precedes the replica's other writes
};

/// Removes from `group` everything that cannot be trusted. `applied` is the last index that the records contain.
/// `records_quarantined` means that damaged records were moved aside, so the entries that the log has already discarded
/// are lost.
[[nodiscard]] LogRepair repair_log(wal::RecoveredGroup& group, LogIndex applied, bool records_quarantined);
/// Resets `group` so that the replica starts empty, in the generation `unused`, which must never have been used.
void reset_to_uninitialized(wal::RecoveredGroup& group, LogRepair& repair_log, Generation unused);

/// Resets `group` so that the replica starts from the records that it was bootstrapped with. A recorded loss of later
/// entries or of the hard state stays recorded. `first_state` becomes the hard state if the replica has none yet.
void reset_to_bootstrapped(wal::RecoveredGroup& group, LogRepair& repair_log, const consensus::Membership& members,
                           Buffer first_state);

/// Combines two losses: the result has the more severe kind and the later log end.
[[nodiscard]] consensus::Loss worse_of(const consensus::Loss& a, const consensus::Loss& b);
/// Returns the Loss that the group will have once all its log entries are deleted.
[[nodiscard]] consensus::Loss loss_without_entries(wal::RecoveredGroup group);

/// The tombstone of a retired replica: the frame to write, and the group as recovery finds it after that frame.
struct Tombstone {
  std::vector<wal::LogOp> frame;
  wal::RecoveredGroup logged;
};
[[nodiscard]] Tombstone make_tombstone(GroupId group, Buffer state, const consensus::Loss& loss, Generation unused);
[[nodiscard]] bool is_tombstone(const wal::RecoveredGroup& group);

/// Returns the log frame that Replica::persist_commit() writes to record the commit index.
[[nodiscard]] std::vector<wal::LogOp> persisted_commit_frame(LogIndex index);
/// Extracts the commit index that persisted_commit_frame() recorded: removes it from `group` and returns it. Returns
/// none if no index was recorded. `group` must use a protocol with a log.
[[nodiscard]] LogIndex take_persisted_commit(wal::RecoveredGroup& group);

/// Returns the log frame that records that the replica's lost data has been repaired.
[[nodiscard]] std::vector<wal::LogOp> loss_repaired_frame();

}  // namespace quorate::group
