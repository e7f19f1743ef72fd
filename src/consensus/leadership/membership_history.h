#pragma once
// The memberships in a log, by index. The protocol decides which one is in effect: the latest in the log, or the latest
// committed one. If a truncation removes the latest, the previous one becomes the latest again (M-10).
//
// Invariants: 1. never empty; the first is in effect where the log begins.
//             2. indexes increase.
// Owned by the core.

#include <vector>

#include "base/hash.h"
#include "consensus/contract/entry.h"

namespace quorate::consensus {

class MembershipHistory {
 public:
  struct Version {
    Membership membership;
    EntryId id;  ///< the entry that contains this membership
  };

  MembershipHistory(Membership base, EntryId id) : versions_{{std::move(base), id}} {}

  [[nodiscard]] const Version& latest() const { return versions_.back(); }
  [[nodiscard]] const Membership& current() const { return versions_.back().membership; }
  /// The membership in effect at `index`.
  [[nodiscard]] const Version& at(LogIndex index) const;

  void add(Membership membership, EntryId id);
  /// Called when the log is truncated from `index` on. Returns true if the current membership changed.
  bool truncate_from(LogIndex index);
  /// Drops the memberships that were superseded at or before `index`. Called when the log is discarded up to there.
  void discard_below(LogIndex index);

  /// Calls `visit` with each membership version whose log index is in (from, to].
  template <class Visit>
  void visit_between(LogIndex from, LogIndex to, Visit visit) const {
    for (const Version& version : versions_) {
      if (version.id.index > from && version.id.index <= to) {
        visit(version);
      }
    }
  }

  void hash_into(Hasher& hasher) const;

 private:
  std::vector<Version> versions_;
};

}  // namespace quorate::consensus
