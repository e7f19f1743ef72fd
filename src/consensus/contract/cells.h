#pragma once
// The interface of protocols without a log. They decide independent cells: each cell gets one value, which never
// changes.
//
// A CellCore handles messages, timers, writes and damage like any other Core. This file adds client requests and their
// outcomes.
// Invariants: 1. after every step, the runtime processes the effects, then handles the outcomes in order.
//             2. a CellReadServed comes after the Chosen of every value that the read must see.
//             3. a CellCore ignores the inputs Propose and Read. It emits no effect about a log, a leader or a client.

#include <memory>
#include <span>
#include <variant>
#include <vector>

#include "consensus/contract/core.h"

namespace quorate::consensus {

/// A client's request to decide `cell` as `value`. It completes with the Chosen of that cell, or with CellRefused. If a
/// different value was chosen, the proposal had no effect.
struct CellProposal {
  RequestId request_id;
  Buffer cell;
  Buffer value;
};

/// A linearizable read of one cell. It completes with CellReadServed or CellRefused.
struct CellRead {
  RequestId request_id;
  Buffer cell;
};

/// The value of a cell is decided. The core may report it again, for a late proposal or after a restart. The value
/// never changes.
struct Chosen {
  Buffer cell;
  Buffer value;
};
/// The read may be served from the values chosen so far.
struct CellReadServed {
  RequestId request_id;
};
/// The proposal or read had no effect, and can be retried.
struct CellRefused {
  RequestId request_id;
};

using CellOutcome = std::variant<Chosen, CellReadServed, CellRefused>;

class CellCore : public Core {
 public:
  /// Submits client proposals; one call is one step of the core. All proposals of a loop iteration arrive in one batch.
  virtual void propose(std::span<const CellProposal> batch) = 0;
  virtual void read(const CellRead& read) = 0;
  /// Appends the outcomes since the last call, in order, to `out`.
  virtual void take_outcomes(std::vector<CellOutcome>& out) = 0;
};

/// Makes a core of either kind. For tools that run every protocol.
[[nodiscard]] inline std::unique_ptr<Core> make_core(const CoreFactory& factory, const CoreConfig& config,
                                                     PersistedState state) {
  return factory.keeps_log() ? factory.make(config, std::move(state)) : factory.make_cells(config, std::move(state));
}
/// Casts `core` to a CellCore. It must have been made by the factory of a protocol without a log.
[[nodiscard]] inline CellCore& cells_of(Core& core) { return static_cast<CellCore&>(core); }

}  // namespace quorate::consensus
