#pragma once
// The answer of a voter, and the outcome that follows from all answers.

#include <cstdint>

namespace quorate::quorum {

enum class Vote : std::uint8_t { none, granted, rejected };

enum class Outcome : std::uint8_t {
  pending,  ///< depends on the missing answers
  won,
  lost,  ///< no quorum is possible any more
};

}  // namespace quorate::quorum
