#pragma once
// The last phase of some runs (Fault::lasting_fault). It keeps one fault for about 50 election timeouts, computes which
// members must serve meanwhile, and requires it (V-11):
//
//   cut links      a random graph. A connected quorum serves, with all members around it, if one voter is at most two
//                  links away from each of them
//   slow links     of the leader, or its process is starved of CPU. All serve, and another member leads
//   slow leader    whichever member leads has slow links. All serve, and leadership does not keep moving
//   hung disk      the other members serve, and lead all groups
//   stalled disks  of all members at about the same time, for up to 8 election timeouts. No leader moves
//   hung engine    of one member: as for a hung disk. Of all: no member gives way
//   elections      see ClusterObserver::repeat_elections()
//   full disks     of one member: the others serve. Of all: writes are refused, but reads and deletions work
//   stale names    after some of the above, all restart in turn at new addresses. They serve without the last one
//
// With cut links or a full disk, the stop check must refuse a member that the others need.
// A member that falls behind must send its clients away, and serve again after the repair (serving_check.h).
// The cluster must be healthy at the start, and is so again at the end. Blocking: it runs the simulation.

#include <cstdint>
#include <functional>

#include "simulator/sim/cluster.h"

namespace quorate::sim {

enum class Access : std::uint8_t { write, erase, read };  ///< the read is linearizable

enum class AccessResult : std::uint8_t {
  served,
  no_space,
  failed,
  not_promised,  ///< the product has no such access, or does not promise it in this situation
};

/// Blocking: makes one attempt through `member`. `is_connected` is false if some members cannot reach each other, even
/// through a third one.
using TryAccess = std::function<AccessResult(Server& member, Access access, bool is_connected)>;

/// `products` must outlive the servers' processes.
void run_lasting_fault(Cluster& cluster, Random random, const std::vector<TryAccess>& products);

}  // namespace quorate::sim
