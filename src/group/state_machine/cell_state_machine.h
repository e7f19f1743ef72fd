#pragma once
// The state machine of a protocol that decides independent write-once values ("cells") instead of a replicated log.
// At each start the core reports all earlier decisions again, from the node's write-ahead log. So such a state machine
// needs no records and no snapshots. Owned by the service, on the loop.

#include "base/bytes.h"

namespace quorate::group {

class CellStateMachine {
 public:
  virtual ~CellStateMachine() = default;
  /// `cell` is decided as `value`, forever. The same cell may be reported again.
  virtual void decide(const Buffer& cell, const Buffer& value) = 0;
};

}  // namespace quorate::group
