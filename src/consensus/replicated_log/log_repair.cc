#include "consensus/replicated_log/log_repair.h"

#include <algorithm>
#include <utility>

namespace quorate::consensus {

LogRepair::LogRepair(const Loss& loss) : loss_(loss) {}

/// Asks other voters for their current terms, and retries on a timer. It sends a ReadRequest, because that message
/// type already guards against stale responses that were meant for an earlier incarnation (L-03).
void LogRepair::request_terms(const StepContext& replica) const {
  if (may_vote()) {
    return;
  }
  replica.output.set_timer(TimerKind::retry, replica.config.election_timeout, replica.config.election_timeout);
  if (replica.term.is_none()) {
    return;  // no term to put in the request yet; wait until a leader makes itself known
  }
  const std::vector<NodeId> nodes = voters_to_query(replica);
  for (const NodeId node : nodes) {
    replica.send(node, ReadRequest{.term = replica.term, .incarnation = replica.config.incarnation, .number = 0});
  }
  if (!nodes.empty()) {
    replica.trace(ReplicatedLogPoint::terms_requested, nodes.size());
  }
}

void LogRepair::on_read_response(const StepContext& replica, NodeId from, const ReadResponse& message) {
  if (may_vote() || message.incarnation != replica.config.incarnation) {
    return;
  }
  const auto at = std::ranges::lower_bound(terms_reported_, from);
  if (at == terms_reported_.end() || *at != from) {
    replica.trace(ReplicatedLogPoint::term_reported, from.value(), message.term.value());
    terms_reported_.insert(at, from);
  }
}

/// Returns the other voters that have yet to report their term. They come from the last committed membership and all
/// later ones in the log, because a member whose removal is not committed may still be elected.
std::vector<NodeId> LogRepair::voters_to_query(const StepContext& replica) const {
  std::vector<NodeId> nodes;
  const auto add_voters = [&](const MembershipHistory::Version& version) {
    for (const NodeId node : version.membership.all_nodes()) {
      if (version.membership.is_voter(node) && node != replica.config.self &&
          !std::ranges::binary_search(terms_reported_, node)) {
        nodes.push_back(node);
      }
    }
  };
  add_voters(replica.memberships.at(replica.commit));
  replica.memberships.visit_between(replica.commit, replica.log.last_index(), add_voters);
  std::ranges::sort(nodes);
  nodes.erase(std::ranges::unique(nodes).begin(), nodes.end());
  return nodes;
}

bool LogRepair::is_complete(const StepContext& replica, LogIndex verified, LogIndex leader_commit) const {
  const bool has_lost_tail = loss_.kind == Loss::Kind::tail;
  const EntryId last = replica.log.last();
  if (has_lost_tail && std::pair(last.term, last.index) >= std::pair(loss_.end.term, loss_.end.index)) {
    return true;
  }
  const bool has_all_committed =
      !replica.leader.is_none() && leader_commit <= verified && replica.log.term_at(leader_commit) == replica.term;
  const bool may_still_be_counted = replica.config.may_quiesce && has_lost_tail && loss_.end.term == replica.term;
  return has_all_committed && !may_still_be_counted && (may_vote() || voters_to_query(replica).empty());
}

void LogRepair::hash_into(Hasher& hasher) const {
  if (!is_damaged()) {
    return;
  }
  hasher.add(static_cast<std::uint64_t>(loss_.kind));
  hasher.add(loss_.end.index);
  hasher.add(loss_.end.term);
  for (const NodeId node : terms_reported_) {
    hasher.add(node);
  }
}

}  // namespace quorate::consensus
