#include "node/node_survey.h"

#include <algorithm>
#include <utility>

#include "group/range_groups.h"
#include "group/replica/replica.h"
#include "node/node.h"

namespace quorate::node {
namespace {

cluster::Survey::Log survey_group(const Node& node, GroupId id) {
  group::Replica& replica = node.host().replica(id);
  const NodeId leader = replica.status().leader;
  const bool has_leader = !leader.is_none() && node.member_sync().members().is_linked(leader);
  return {cluster::survey_log(replica), id, node.name_of(id), replica.applied(), has_leader};
}

/// True if the most recent log has all committed entries, and a membership applies as soon as it is appended.
bool can_force_membership(const Node& node, const cluster::Survey::Log& log) {
  return node.options().cores.uses_members_before_commit && !log.has_independent_slots &&
         node.quorum_sizes_of(log.group).are_majorities();
}

}  // namespace

std::uint64_t used_range_ids_of(const Node& node) {
  std::uint64_t used = 0;
  for (const auto& groups : {node.host().groups(), node.host().absent_groups(), node.host().retired_groups()}) {
    for (const GroupId id : groups) {
      if (id.value() / group::kFirstRangeGroup.value() == 1) {
        used = std::max(used, (id.value() - group::kFirstRangeGroup.value()) % cluster::kRangeIdsPerKeySpace);
      }
    }
  }
  return used + cluster::kRangeIdsOfLoggedSplits;
}

Result<cluster::Survey> survey_of(const Node& node) {
  const cluster::ClusterIdentity& identity = node.identity();
  cluster::Survey survey{.cluster = identity.cluster,
                         .node = identity.self,
                         .name = node.name_of(identity.self),
                         .used_range_ids = used_range_ids_of(node)};
  Result<std::optional<group::QuorumRecovery>> stored =
      group::read_quorum_recovery(node.environment().files, identity.cluster);
  QUORATE_TRY(stored);
  if (*stored && (*stored)->cluster == identity.cluster) {
    survey.recovery = std::move(*stored);
  }
  for (const GroupId id : node.host().groups()) {
    if (group::is_range(id)) {
      break;
    }
    survey.logs.push_back(survey_group(node, id));
    if (!can_force_membership(node, survey.logs.back())) {
      survey.objection =
          "runs " + node.name_of(id) +
          " with Multi-Paxos or with flexible quorums; see docs/operating/disaster-recovery.md#quorum-loss";
    }
  }
  if (node.host().history().quarantine) {
    survey.objection = "is quarantined; stop it, and add it to --lost";
  }
  const service::ClusterMembers& members = node.member_sync().members();
  service::PublishedMembers published = members.published();
  const std::vector<peer::LinkStatus> links = node.host().links();
  for (const consensus::MemberUrls& member : node.host().member_urls()) {
    const auto link = std::ranges::find(links, member.node, &peer::LinkStatus::node);
    const bool has_other_id =
        link != links.end() && !link->up && link->last_error.refusal == peer::RefusalCode::wrong_cluster;
    survey.members.push_back({member.node, node.name_of(member.node), member.urls, published[member.node].client_urls,
                              member.will_vote, members.is_linked(member.node), has_other_id});
  }
  return survey;
}

}  // namespace quorate::node
