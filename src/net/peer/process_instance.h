#pragma once
// One run of a node's process. Other nodes use it to distinguish two processes that have the same node id.
//
// Invariants:
// 1. A node's later instances have greater incarnations.
// 2. Two instances with the same data directory id used the same data directory, or copies of it.
// 3. Two instances with the same incarnation but different `start` values are two processes.
// A value.

#include <cstdint>

#include "base/ids.h"

namespace quorate::peer {

struct ProcessInstance {
  Incarnation incarnation;
  std::uint64_t data_dir_id = 0;  ///< random, chosen when the node's data directory was created; 0: unknown
  std::uint64_t start = 0;        ///< the start id: random, chosen when this instance started; 0: unknown

  friend bool operator==(const ProcessInstance&, const ProcessInstance&) = default;
};

}  // namespace quorate::peer
