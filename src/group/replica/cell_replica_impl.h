#pragma once
// The runtime of a replica that decides cells. Its log has only the core's hard state and its cells.
//
// Invariants: those of core_driver.h and cell_replica.h. Owned by the host, on the node's loop.

#include <string>
#include <vector>

#include "consensus/contract/cells.h"
#include "group/replica/cell_replica.h"
#include "group/replica/core_driver.h"
#include "group/state_machine/cell_state_machine.h"

namespace quorate::group {

class CellReplicaImpl final : public CoreDriver, public CellReplica {
 public:
  /// `start.core` must be a CellCore.
  CellReplicaImpl(ReplicaStart start, HostContext& node, CellStateMachine& state_machine, CellEvents& events)
      : CoreDriver(start, node), state_machine_(state_machine), events_(events) {}

  void start() override;
  /// Drops only the requests that have not been passed to the core yet. Proposals that the core has may still be
  /// decided; no event is reported for them.
  void drop_requests() override;

  // CellReplica
  [[nodiscard]] bool propose(RequestId request_id, Buffer cell, Buffer value) override;
  void read(RequestId request_id, Buffer cell) override;
  [[nodiscard]] consensus::CoreStatus status() const override { return core_->status(); }

 private:
  void process_effect(consensus::Effect& effect) override;
  void write(consensus::Persist& effect);
  void send(const consensus::Send& effect);
  void finish_input() override;
  void end_iteration() override;
  [[nodiscard]] consensus::CellCore& cells() { return consensus::cells_of(*core_); }

  CellStateMachine& state_machine_;
  CellEvents& events_;
  std::vector<consensus::CellProposal> proposals_;  ///< collected in this loop iteration
  std::vector<consensus::CellRead> reads_;          ///< collected in this loop iteration

  // Reused buffers.
  std::vector<consensus::CellOutcome> outcomes_;
  std::vector<Buffer> parts_;
  std::string scratch_;
};

}  // namespace quorate::group
