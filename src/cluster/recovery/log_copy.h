#pragma once
// One replica's copy of a group's log, as every recovery of a lost quorum sees it.
//
// Only `last` is required. A caller leaves out what its survey does not carry, and that then counts as unknown.
// A value, and functions for the node's loop.

#include <vector>

#include "consensus/contract/core.h"
#include "group/lineage/lineage.h"

namespace quorate::group {
class Replica;
}  // namespace quorate::group

namespace quorate::cluster {

struct LogCopy {
  EntryId last{};            ///< if the log has gaps, the last entry before the first one
  LogIndex committed{};      ///< as far as the replica knows; may be after `last` if the log is damaged
  group::Lineage lineage{};  ///< includes the uncommitted entries, up to the first gap
  /// True if any uncommitted slot may be stale, as with Multi-Paxos. `last` then says nothing about earlier slots.
  bool has_independent_slots = false;
  std::vector<consensus::AcceptedRun> uncommitted{};  ///< only with independent slots; also those after a gap
  consensus::Membership membership{};                 ///< the latest one in the log
  bool is_damaged = false;                            ///< it lacks entries or votes that only other members can repair
  bool is_untrusted = false;  ///< its vote may not count, because its disk may have been rolled back

  /// True if the replica has everything that it ever acknowledged.
  [[nodiscard]] bool is_sound() const { return !is_damaged && !is_untrusted; }

  friend bool operator==(const LogCopy&, const LogCopy&) = default;
};

/// Needs no leader. Leaves out `committed`, the lineage and the slots, so it is cheap enough for thousands of ranges.
[[nodiscard]] LogCopy survey_log_end(group::Replica& replica);
/// Like survey_log_end(), with all fields.
[[nodiscard]] LogCopy survey_log(group::Replica& replica);

}  // namespace quorate::cluster
