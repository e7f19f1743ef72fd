// The learner: chosen values, and reads through a quorum ("Paxos Made Simple", section 2.3).

#include <utility>

#include "base/assert.h"
#include "consensus/paxos/core.h"

namespace quorate::paxos {

using namespace consensus;  // NOLINT(google-build-using-namespace)

/// If this replica knows the cell's decided value, it serves the read locally, because that value never changes.
/// Otherwise it asks a quorum, in a ballot that began after the read. If it finds an unfinished proposal, it finishes
/// that proposal before it responds (section 2.3: "have a proposer issue a proposal").
void PaxosCore::begin(const CellRead& read) {
  const ByteView name = read.cell.view();
  if (const auto cell = cells_.find(name); cell != cells_.end() && cell->second.decided) {
    trace(TracePoint::read_of_decided);
    report(CellReadServed{read.request_id});
    return;
  }
  const auto known = attempts_.find(name);
  const bool is_full = known == attempts_.end()
                           ? attempts_.size() >= kMaxOpenCells
                           : known->second.reads.size() + known->second.late_reads.size() >= kMaxWaitingReads;
  if (is_full || name.empty() || name.size() > kMaxCellBytes) {
    trace(TracePoint::read_refused);
    report(CellRefused{read.request_id});
    return;
  }
  if (known != attempts_.end()) {
    trace(TracePoint::read_waits_for_round, known->second.ballot.round);
    known->second.late_reads.push_back(read.request_id);
    return;
  }
  const auto attempt = attempts_.try_emplace(read.cell).first;
  attempt->second.reads.push_back(read.request_id);
  begin_round(attempt->first, attempt->second);
}

void PaxosCore::on(NodeId from, const Decided& message) {
  const auto cell = cells_.find(message.cell);
  if (cell == cells_.end() || !cell->second.decided) {
    trace(TracePoint::learnt, from.value());
    decide(Buffer::copy_of(message.cell), Buffer::copy_of(message.value));
  } else if (cell->second.value.view() == message.value) {
    trace(TracePoint::decision_known, from.value());
  } else {
    // Two different values were decided, so some acceptor has broken its promise. Keep the first value, but report the
    // second too, so that the invariant checkers see both.
    trace(TracePoint::disputed_decision, from.value());
    report(Chosen{cell->first, Buffer::copy_of(message.value)});
  }
}

/// Records the chosen value. No message waits for this write, because a chosen value can be learned again after a
/// crash.
void PaxosCore::decide(const Buffer& name, const Buffer& value) {
  Cell& cell = cell_of(name.view());
  QUORATE_ASSERT(!cell.decided, "a cell is decided once", name.size());
  cell.decided = true;
  cell.value = value;
  write(name, cell);
  duels_lost_ = 0;
  report(Chosen{name, cell.value});
  finish(name);
}

void PaxosCore::finish(const Buffer& name) {
  const auto attempt = attempts_.find(name.view());
  if (attempt == attempts_.end()) {
    return;
  }
  serve(attempt->second.reads);
  serve(attempt->second.late_reads);
  attempts_.erase(attempt);
}

void PaxosCore::serve(std::vector<RequestId>& reads) {
  for (const RequestId request_id : std::exchange(reads, {})) {
    report(CellReadServed{request_id});
  }
}

}  // namespace quorate::paxos
