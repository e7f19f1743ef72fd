#pragma once
// A key space's counters since this node started, and its gauges. A value type.

#include <cstdint>

namespace quorate::ranges {

struct KeySpaceCounts {
  std::uint64_t replicas = 0;
  std::uint64_t leaders = 0;
  std::uint64_t without_leader = 0;  ///< local replicas without a known leader
  std::uint64_t reads = 0;
  std::uint64_t writes = 0;
  std::uint64_t splits = 0;  ///< splits, merges, moves and transfers count only operations that this node led
  std::uint64_t merges = 0;
  std::uint64_t moves = 0;
  std::uint64_t transfers = 0;
  std::uint64_t elections = 0;  ///< won by replicas of this node
};

}  // namespace quorate::ranges
