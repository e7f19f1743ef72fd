#pragma once
// Remembers the values in the surviving servers' records and logs when an unsafe recovery begins, to check this rule:
//   RG-7 in a recovered range, each key's value is at least as new as that of any survivor.
// Owned by the checker.

#include <span>
#include <string>
#include <vector>

#include "ranges/sim/key_history.h"

namespace quorate::ranges::simulated {

/// A command in a replica's log.
struct Logged {
  LogIndex index;
  WallTime time;
  Request request;
};

class RecoveryCheck {
 public:
  /// Records that a surviving replica has the keys of `range` as of the moment `at`.
  void add(const Descriptor& range, Moment at) { copies_.push_back({range, at}); }
  /// Records a command in a survivor's log that no replica has applied. Recovery may or may not apply it.
  void add(const Logged& uncertain) { uncertain_.push_back(uncertain); }

  /// Checks the initial `pairs` of a replacement range against RG-7. Returns the violation, or an empty text.
  [[nodiscard]] std::string check(const Descriptor& replacement, std::span<const Pair> pairs, const KeyHistory& keys,
                                  Clocks clocks) const;
  /// Adds the values of the unapplied commands to `keys`, so that the checker accepts them in the replacement range.
  void put_uncertain(const Descriptor& replacement, KeyHistory& keys) const;

 private:
  struct Kept {
    Descriptor range;
    Moment at;
  };

  std::vector<Kept> copies_;
  std::vector<Logged> uncertain_;
};

}  // namespace quorate::ranges::simulated
