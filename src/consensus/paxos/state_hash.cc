// Hashes a replica's state for the model checker, so that replicas that behave alike have equal hashes. Times and
// pointers are omitted. Writes are counted from the last durable one.

#include "consensus/paxos/core.h"

namespace quorate::paxos {
namespace {

void add(Hasher& hasher, const Ballot& ballot) {
  hasher.add(ballot.round);
  hasher.add(ballot.proposer);
  hasher.add(ballot.incarnation);
}

void add(Hasher& hasher, const Attempt& attempt) {
  hasher.add(static_cast<std::uint64_t>(attempt.phase) * 2 + (attempt.is_old ? 1 : 0));
  add(hasher, attempt.ballot);
  hasher.add(std::uint64_t{attempt.client_value.has_value()});
  hasher.add(attempt.client_value ? attempt.client_value->view() : ByteView());
  add(hasher, attempt.found);
  hasher.add(attempt.value.view());
  hasher.add(attempt.tally.entries().size());
  for (const auto& [node, granted] : attempt.tally.entries()) {
    hasher.add(node.value() * 2 + (granted ? 1 : 0));
  }
  add(hasher, attempt.refused_for);
  for (const auto& [node, probe] : attempt.probes) {
    hasher.add(node);
    hasher.add(probe);
  }
  for (const auto* reads : {&attempt.reads, &attempt.late_reads}) {
    hasher.add(reads->size());
    for (const RequestId request_id : *reads) {
      hasher.add(request_id);
    }
  }
}

}  // namespace

void PaxosCore::hash_into(Hasher& hasher) const {
  const auto relative = [&](WriteSeq write_seq) {
    return write_seq > output_.durable() ? write_seq.value() - output_.durable().value() : std::uint64_t{0};
  };
  hasher.add(config_.self);
  add(hasher, floor_);
  hasher.add(highest_round_);
  hasher.add(last_probe_);
  hasher.add(cells_.size());
  for (const auto& [name, cell] : cells_) {
    hasher.add(name.view());
    add(hasher, cell.promised);
    add(hasher, cell.accepted);
    hasher.add(cell.value.view());
    hasher.add(std::uint64_t{cell.decided});
    hasher.add(relative(cell.written));
  }
  hasher.add(attempts_.size());
  for (const auto& [name, attempt] : attempts_) {
    hasher.add(name.view());
    add(hasher, attempt);
  }
  hasher.add(own_votes_.size());
  for (const OwnVote& vote : own_votes_) {
    hasher.add(relative(vote.write_seq));
    hasher.add(vote.cell.view());
    add(hasher, vote.ballot);
    hasher.add(static_cast<std::uint64_t>(vote.phase));
  }
  hasher.add(relative(output_.issued()));
  hasher.add(relative(output_.state_write()));
  hasher.add(relative(recovery_write_));
  hasher.add((awaits_responses_ ? 1U : 0U) | (is_backing_off_ ? 2U : 0U));
  hasher.add((uncertain_tail_ ? 1U : 0U) | (recovery_ ? 2U : 0U));
  hasher.add(static_cast<std::uint64_t>(loss_.kind));
  if (!recovery_) {
    return;
  }
  add(hasher, recovery_->ballot);
  hasher.add(recovery_->refused_for);
  for (const auto& [node, reported] : recovery_->reported) {
    hasher.add(node);
    hasher.add(reported.after.view());
    hasher.add(reported.probe);
    hasher.add((reported.complete ? 1U : 0U) | (reported.conditional ? 2U : 0U));
  }
  for (const auto& [name, found] : recovery_->found) {
    hasher.add(name.view());
    add(hasher, found.accepted);
    hasher.add(found.value.view());
  }
}

}  // namespace quorate::paxos
