// Linearizable reads: Multi-Paxos' part of leadership/read_index.h.

#include <algorithm>

#include "consensus/multipaxos/core.h"

namespace quorate::multipaxos {

using namespace consensus;  // NOLINT(google-build-using-namespace)

/// A new leader does not know what earlier leaders have decided until its own first slot is decided (L-02).
bool MultiPaxosCore::has_committed_in_term() const {
  return !leader_state_->own_from.is_none() && commit_ >= leader_state_->own_from;
}

/// A heartbeat round confirms this node's leadership once a phase-2 quorum has responded: none of those voters had
/// promised a higher ballot, and any newer leader would have needed a promise from one of them. Once a membership
/// change is chosen, enough of the new voters must respond too, because they may learn of the change before this leader
/// does, and elect another leader (testdata/reads_during_change.txt).
void MultiPaxosCore::confirm_round() {
  const auto round_of = [this](NodeId node) {
    if (node == config_.self) {
      return leader_state_->round;
    }
    const Follower* follower = find_follower(node);
    return follower == nullptr ? std::uint64_t{0} : follower->acknowledged_round;
  };
  const auto confirmed_by = [&](std::span<const NodeId> those) {
    return quorum::reached_by_count<std::uint64_t>(those, round_of, needed(Phase::two, those.size()));
  };
  std::uint64_t confirmed = confirmed_by(voters());
  if (leader_state_->change && chosen_ >= *leader_state_->change) {
    confirmed = std::min(confirmed, confirmed_by(target_membership().voters));
  }
  leader_state_->confirmed_round = std::max(leader_state_->confirmed_round, confirmed);
  serve_confirmed_reads();
}

void MultiPaxosCore::request_read_index(std::uint64_t number) {
  send(leader_, ReadRequest{.ballot = state_.promised, .incarnation = config_.incarnation, .number = number});
}

void MultiPaxosCore::respond_to_read(const ReadQueue::Read& read, bool served) {
  send(read.from, ReadResponse{.ballot = state_.promised,
                               .incarnation = read.incarnation,
                               .number = read.number,
                               .index = read.index,
                               .served = served});
}

}  // namespace quorate::multipaxos
