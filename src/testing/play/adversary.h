#pragma once
// The adversary of Fischer, Lynch and Paterson loses no message and stops no node. It only delays messages. It holds a
// leader's messages while that node leads. Without a log, it holds a proposal until there is one in a higher ballot.

#include <cstdint>
#include <set>

#include "testing/scenarios/cluster.h"

namespace quorate::play {

/// The ids of the packets that the adversary currently holds back.
[[nodiscard]] std::set<std::uint64_t> held_packets(const scenarios::Cluster& cluster);

}  // namespace quorate::play
