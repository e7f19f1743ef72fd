#include "group/replica/cell_replica_impl.h"

#include <utility>

#include "base/assert.h"
#include "base/match.h"
#include "group/message.h"

namespace quorate::group {

using namespace consensus;  // this file uses the contract's types throughout
using wal::LogOp;

void CellReplicaImpl::start() {
  CoreDriver::start();
  if (!proposals_.empty() || !reads_.empty()) {
    schedule_iteration_end();
  }
}

void CellReplicaImpl::drop_requests() {
  for (const CellProposal& proposal : std::exchange(proposals_, {})) {
    events_.on_refused(proposal.request_id);
  }
  for (const CellRead& read : std::exchange(reads_, {})) {
    events_.on_refused(read.request_id);
  }
}

// ---- requests ---------------------------------------------------------------------------------------------

bool CellReplicaImpl::propose(RequestId request_id, Buffer cell, Buffer value) {
  QUORATE_ASSERT(!request_id.is_none(), "a proposal has a request id", group_);
  if (stopped_ || node_.owner.has_backpressure(value.size())) {
    trace("group.pushed_back", proposals_.size());
    return false;
  }
  proposals_.push_back({.request_id = request_id, .cell = std::move(cell), .value = std::move(value)});
  schedule_iteration_end();
  return true;
}

void CellReplicaImpl::read(RequestId request_id, Buffer cell) {
  QUORATE_ASSERT(!request_id.is_none(), "a read has a request id", group_);
  reads_.push_back({request_id, std::move(cell)});
  schedule_iteration_end();
}

void CellReplicaImpl::end_iteration() {
  if (!proposals_.empty()) {
    handle_request([this, batch = std::exchange(proposals_, {})] { cells().propose(batch); });
  }
  for (const CellRead& read : std::exchange(reads_, {})) {
    handle_request([this, &read] { cells().read(read); });
  }
}

/// Handles the core's outcomes in order, so the state machine gets each chosen value before the reads that must see it
/// are served.
void CellReplicaImpl::finish_input() {
  cells().take_outcomes(outcomes_);
  for (const CellOutcome& outcome : outcomes_) {
    if (stopped_) {
      break;
    }
    std::visit(Match{[this](const Chosen& one) { state_machine_.decide(one.cell, one.value); },
                     [this](const CellReadServed& one) { events_.on_read_ready(one.request_id); },
                     [this](const CellRefused& one) { events_.on_refused(one.request_id); }},
               outcome);
  }
  outcomes_.clear();
}

// ---- effects ----------------------------------------------------------------------------------------------

void CellReplicaImpl::process_effect(Effect& effect) {
  std::visit(Match{[this](Persist& one) { write(one); }, [this](Send& one) { send(one); },
                   [this](SetTimer& one) { timers_.set(one); }, [this](CancelTimer& one) { timers_.cancel(one.kind); },
                   [this](Trace& one) { node_.traces.trace(one.event); },
                   [this, &effect](auto&) {
                     QUORATE_UNREACHABLE("a core of cells has no log and no leader", group_, effect.index());
                   }},
             effect);
}

void CellReplicaImpl::write(Persist& effect) {
  std::vector<LogOp> ops;
  ops.reserve(effect.ops.size());
  for (PersistOp& op : effect.ops) {
    if (auto* state = std::get_if<SetState>(&op)) {
      ops.push_back({.kind = LogOp::Kind::set_state, .blob = std::move(state->blob)});
    } else if (auto* cell = std::get_if<SetCell>(&op)) {
      ops.push_back({.kind = LogOp::Kind::set_cell, .key = std::move(cell->key), .blob = std::move(cell->blob)});
    } else {
      QUORATE_UNREACHABLE("a core of cells writes no entries", group_, op.index());
    }
  }
  write_log_repair();
  node_.log.append(group_, effect.write_seq, std::move(ops));
}

/// Sends the core's message. A failure is ignored, because the core resends lost messages.
void CellReplicaImpl::send(const Send& effect) {
  QUORATE_ASSERT(!effect.attach.has_value(), "a core of cells has no entries to attach", group_);
  parts_.clear();
  encode_message(effect.message.view(), {}, scratch_, parts_);
  if (node_.mesh != nullptr && effect.is_urgent) {
    (void)node_.mesh->send_urgent(effect.to, peer::Channel::consensus, group_, parts_);
  } else if (node_.mesh != nullptr) {
    (void)node_.mesh->send(effect.to, peer::Channel::consensus, group_, parts_);
  }
  parts_.clear();
}

}  // namespace quorate::group
