#pragma once
// The keys that the surviving servers have when a recovery begins, in their records or in their logs. The rule:
//   RG-7 a recovered range has each key at least as new as any survivor had it.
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
  /// A survivor has the keys of `range` as they were at that moment.
  void add(const Descriptor& range, Moment at) { copies_.push_back({range, at}); }
  /// A survivor's log has this command, which no replica has applied. A recovery may apply it.
  void add(const Logged& uncertain) { uncertain_.push_back(uncertain); }

  /// The violation, or an empty text.
  [[nodiscard]] std::string check(const Descriptor& replacement, std::span<const Pair> pairs, const KeyHistory& keys,
                                  Clocks clocks) const;
  /// Makes the values of the uncertain commands known, so that the replacement may have them.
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
