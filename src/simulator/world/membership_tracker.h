#pragma once
// Tracks the memberships in every replica's log, as its core wrote them, for the membership invariants.
//
// Invariants:
//   1. The versions of a replica are ordered by index; the first is the membership at the start of its log.
//   2. The versions of a dead replica are kept; its next incarnation starts with the recovered ones.
// Owned by a run.

#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "simulator/world/observed_core.h"

namespace quorate::sim {

class MembershipTracker {
 public:
  struct Version {
    EntryId id;
    consensus::Membership membership;
    friend bool operator==(const Version&, const Version&) = default;
  };
  using Versions = std::vector<Version>;

  /// `initial_members` is the membership of an empty log.
  explicit MembershipTracker(consensus::Membership initial_members) : initial_members_(std::move(initial_members)) {}

  void start(const ReplicaId& replica, const consensus::PersistedState& state) {
    start(replica, state, initial_members_);
  }
  /// Like start() above, for a replica whose initial membership is `first` instead of `initial_members`.
  void start(const ReplicaId& replica, const consensus::PersistedState& state, const consensus::Membership& first);
  void write(const ReplicaId& replica, const consensus::Persist& persist) { apply(persist, logs_.at(replica)); }

  [[nodiscard]] const Versions& of(const ReplicaId& replica) const { return logs_.at(replica); }
  /// Returns the replica's latest membership after `persist`, or nullopt if `persist` leaves it unchanged.
  [[nodiscard]] std::optional<Version> new_latest(const ReplicaId& replica, const consensus::Persist& persist) const;
  /// The latest membership at or below `index`, or else the membership at the start of the log.
  [[nodiscard]] const Version& in_force_at(const ReplicaId& replica, LogIndex index) const;

 private:
  static void apply(const consensus::Persist& persist, Versions& versions);

  consensus::Membership initial_members_;
  std::map<ReplicaId, Versions> logs_;
};

}  // namespace quorate::sim
