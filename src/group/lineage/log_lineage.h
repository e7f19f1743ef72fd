#pragma once
// The lineage of one replica's log, and how much of that log the replica knows to be committed.
//
// The lineage of the discarded part is stored with the log's base. The rest is derived from the log when it is needed,
// so appending an entry costs nothing. The commit index is stored lazily, as a part of other writes.
//
// Invariants:
// 1. `committed_runs_` reaches at least to the last discarded entry, and has only committed entries.
// 2. It is bounded, but keeps the runs with which the slowest member's log ends, however long that member is absent.
// 3. Committed entries that a repair drops from the log still show a fork, until the replica stops.
// Owned by the replica, on the node's loop.

#include <optional>
#include <span>
#include <utility>

#include "group/host_context.h"
#include "group/lineage/lineage_message.h"

namespace quorate::group {

/// Removes the commit index that LogLineage has stored from the cells of `group`, and returns its entry.
[[nodiscard]] EntryId take_commit_note(wal::RecoveredGroup& group);
/// The lineage of all entries of `group`, committed or not, up to the first gap.
[[nodiscard]] Lineage lineage_of(const wal::RecoveredGroup& group, const wal::Log& log);

class LogLineage {
 public:
  LogLineage(GroupId group, const HostContext& node, bool terms_rise)
      : group_(group), node_(node), terms_rise_(terms_rise) {}

  /// Begins anew, after the entry `discarded`. If `known` ends earlier, the log completes it.
  void reset(Lineage known, EntryId discarded);
  /// Notes what a damaged log had committed before its repair (invariant 3).
  void on_damaged(Lineage committed) { before_damage_ = std::move(committed); }
  /// Returns true if the commit index has entered another term.
  bool on_commit(LogIndex index);
  /// Every member has had the entries up to `index`, so older runs may be forgotten.
  void on_min_match(LogIndex index) { min_match_ = index; }
  [[nodiscard]] LogIndex committed() const { return committed_.index; }
  [[nodiscard]] bool terms_rise() const { return terms_rise_; }
  /// The lineage up to the committed entry `id`. Call it before that entry is discarded.
  [[nodiscard]] Lineage up_to(EntryId id);
  [[nodiscard]] peer::ClusterTimeline timeline() { return up_to(committed_).timeline(); }
  /// Sets the fields of a summary that describe the log, which ends at `last`.
  [[nodiscard]] LogSummary summarize(LogIndex last);

  // Each of these returns the first index that shows a fork, or none.

  /// `own` is the result of summarize().
  [[nodiscard]] LogIndex find_fork(const LogSummary& own, const LogSummary& other) const;
  /// Looks for received entries that have the id of an entry in the log, but another payload.
  [[nodiscard]] LogIndex find_fork(std::span<const consensus::Entry> entries) const;
  /// Looks for operations that would overwrite a committed entry. After a restart, the core knows fewer of those.
  [[nodiscard]] LogIndex find_fork(const consensus::Persist& write) const;

  /// True if the lineage of a snapshot has forgotten the runs that could show or rule out a fork. `own` is the result
  /// of summarize().
  [[nodiscard]] bool hides_fork(const LogSummary& own, const Lineage& snapshot) const;

  /// The log operation that stores the commit index; none if it is stored already, or was stored a moment ago.
  [[nodiscard]] std::optional<wal::LogOp> next_commit_note();
  /// Lets the next call of next_commit_note() follow the last one at once.
  void hasten_commit_note() { next_note_ = Instant::min(); }

 private:
  /// Adds the log's entries up to `last`, or up to the first gap.
  void extend(Lineage& lineage, LogIndex last) const;
  void forget_runs();
  [[nodiscard]] bool has_other_payload(EntryId id, std::uint32_t checksum) const;

  const GroupId group_;
  const HostContext& node_;
  const bool terms_rise_;
  Lineage committed_runs_;  ///< may lag behind `committed_`
  Lineage before_damage_;
  EntryId committed_;
  LogIndex min_match_;  ///< none after a restart, until a leader has heard from all members
  LogIndex noted_;      ///< the commit index that the log has
  Instant next_note_ = Instant::min();
};

}  // namespace quorate::group
