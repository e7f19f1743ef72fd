#pragma once
// One replica of a group whose protocol has no log: it decides independent write-once values, called cells
// (consensus/contract/cells.h).
//
// Invariants:
// 1. All proposals of a loop iteration reach the core as one batch, and are persisted in one disk write.
// 2. When a read is served, the state machine knows every value that was chosen before the read began.
// Owned by the host, on the node's loop.

#include "base/bytes.h"
#include "base/ids.h"
#include "consensus/contract/core.h"

namespace quorate::group {

class CellReplica {
 public:
  virtual ~CellReplica() = default;
  /// Proposes `value` for `cell` at the end of this loop iteration. The state machine gets the chosen value, or
  /// CellEvents::on_refused is called. Returns false, and proposes nothing, under backpressure.
  [[nodiscard]] virtual bool propose(RequestId request_id, Buffer cell, Buffer value) = 0;
  /// Learns the value of `cell`, from a quorum if necessary; on_read_ready or on_refused follows.
  virtual void read(RequestId request_id, Buffer cell) = 0;
  [[nodiscard]] virtual consensus::CoreStatus status() const = 0;
};

/// The events that a group without a log reports to its service. Called on the loop.
class CellEvents {
 public:
  virtual ~CellEvents() = default;
  virtual void on_read_ready(RequestId request_id) = 0;
  /// Called when a proposal or read was refused, and had no effect.
  virtual void on_refused(RequestId request_id) = 0;
};

}  // namespace quorate::group
