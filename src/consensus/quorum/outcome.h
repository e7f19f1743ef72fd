#pragma once
// A single vote, and the outcome of all votes.

#include <cstdint>

namespace quorate::quorum {

enum class Vote : std::uint8_t { none, granted, rejected };

enum class Outcome : std::uint8_t {
  pending,  ///< the outcome still depends on votes that have not arrived
  won,
  lost,  ///< no quorum is possible
};

}  // namespace quorate::quorum
