#pragma once
// The adversary from the impossibility proof of Fischer, Lynch and Paterson (FLP). It loses no message and stops no
// node; it only delays messages. It holds back a leader's messages for as long as that node leads. In a protocol
// without a log, it holds back a proposal until there is another proposal with a higher ballot.

#include <cstdint>
#include <set>

#include "simulator/scenarios/cluster.h"

namespace quorate::play {

/// The ids of the packets that the adversary currently holds back.
[[nodiscard]] std::set<std::uint64_t> held_packets(const scenarios::Cluster& cluster);

}  // namespace quorate::play
