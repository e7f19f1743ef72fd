#pragma once
// Where a replica's log begins, and which memberships it has from there on.
//
// Invariant: the changes are sorted by index, and come after the last discarded entry.
// A part of a ReplicaImpl, which keeps it equal to what it has written to the log.

#include <utility>
#include <vector>

#include "consensus/contract/entry.h"
#include "group/host_context.h"
#include "group/replica/core_driver.h"

namespace quorate::group {

class RetainedLog {
 public:
  /// Takes the memberships out of `start`.
  RetainedLog(ReplicaStart& start, HostContext& node) : group_(start.group), node_(node) { restart(start); }
  void restart(ReplicaStart& start);

  /// The last entry that was discarded from the log.
  [[nodiscard]] const EntryId& discarded() const { return discarded_; }
  /// The term of an entry in the log, or of the last discarded one; else none.
  [[nodiscard]] Term term_at(LogIndex index) const;
  /// The membership in effect at discarded().
  [[nodiscard]] const consensus::Membership& base_membership() const { return base_membership_; }
  [[nodiscard]] const consensus::Membership& membership_at(LogIndex index) const;
  [[nodiscard]] bool has_change_after(LogIndex index) const {
    return !changes_.empty() && changes_.back().first > index;
  }
  /// The voters of the memberships from `index` on that are not voters in `current`, sorted.
  [[nodiscard]] std::vector<NodeId> former_voters(LogIndex index, const consensus::Membership& current) const;

  /// The log now begins after `last`, where `membership` is in effect.
  void discard_through(EntryId last, consensus::Membership membership);
  /// Like discard_through(), but the later entries are gone too.
  void reset_to(EntryId last, consensus::Membership membership);
  /// For a log that has dropped its entries for a snapshot. restart() must follow.
  void set_discarded(EntryId last) { discarded_ = last; }
  void on_membership(LogIndex index, consensus::Membership membership);

 private:
  const GroupId group_;
  HostContext& node_;
  EntryId discarded_;
  consensus::Membership base_membership_;
  std::vector<std::pair<LogIndex, consensus::Membership>> changes_;
};

}  // namespace quorate::group
