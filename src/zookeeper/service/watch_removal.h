#pragma once
// Removes the watches of closed connections. One connection may have millions, so they are removed in slices.
//
// Invariant: a watch that awaits removal has no connection, so its events are dropped.
// Owned by the service, on the loop.

#include <cstdint>
#include <vector>

#include "env/clock.h"
#include "env/loop.h"
#include "env/timer.h"
#include "zookeeper/service/watch_table.h"

namespace quorate::zookeeper {

class WatchRemoval {
 public:
  static constexpr std::size_t kSliceWatches = 4096;

  WatchRemoval(WatchTable& watches, const env::Clock& clock, env::Loop& loop)
      : watches_(watches), clock_(clock), timer_(loop, Callback<>::to<&WatchRemoval::step>(this)) {}

  /// Starts removing the watcher's watches. The first slice is removed immediately.
  void begin(WatchTable::Watcher watcher) {
    if (!watches_.remove_some(watcher, kSliceWatches)) {
      ended_.push_back(watcher);
      arm();
    }
  }

 private:
  void arm() {
    if (!timer_.is_armed() && !ended_.empty()) {
      timer_.arm(clock_.now());
    }
  }
  void step(std::uint64_t) {
    if (watches_.remove_some(ended_.back(), kSliceWatches)) {
      ended_.pop_back();
    }
    arm();
  }

  WatchTable& watches_;
  const env::Clock& clock_;
  std::vector<WatchTable::Watcher> ended_;
  env::Timer timer_;
};

}  // namespace quorate::zookeeper
