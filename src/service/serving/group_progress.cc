#include "service/serving/group_progress.h"

#include <algorithm>
#include <vector>

#include "consensus/quorum/quorum.h"

namespace quorate::service {

ServingFacts compare_progress(NodeId self, LogIndex applied, const consensus::Membership& members,
                              const std::map<NodeId, group::ReplicaProgress>& peers) {
  using Clients = group::ReplicaProgress::Clients;
  const bool is_new = members.voters.empty();
  std::vector<LogIndex> indexes;
  std::vector<LogIndex> served;
  if (members.is_voter(self)) {
    indexes.push_back(applied);
  }
  for (const auto& [peer, report] : peers) {
    // A starting member is left out. Its low index would excuse the lag of another one.
    if (report.clients == Clients::none || !(is_new || members.is_voter(peer))) {
      continue;
    }
    indexes.push_back(report.applied);
    if (report.clients == Clients::served) {
      served.push_back(report.applied);
    }
  }

  ServingFacts facts{.applied = applied, .do_most_voters_serve = 2 * served.size() > members.voters.size()};
  const auto is_connected = [&](NodeId voter) { return voter == self || peers.contains(voter); };
  const bool has_quorum =
      is_new || quorum::has_quorum({members.voters, members.outgoing_voters, members.weights}, is_connected);
  if (has_quorum && !served.empty()) {
    std::ranges::sort(indexes);
    facts.progress = {.median = indexes[indexes.size() / 2], .newest_served = std::ranges::max(served)};
  }
  return facts;
}

}  // namespace quorate::service
