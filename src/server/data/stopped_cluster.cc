#include "server/data/stopped_cluster.h"

#include <algorithm>
#include <set>

#include "cluster/recovery/stopped_logs.h"
#include "group/host/force_new_cluster.h"
#include "group/lineage/log_lineage.h"
#include "node/node.h"
#include "server/data/rejoin.h"

namespace quorate::server {
namespace {

/// The membership that applies until the group's log has one.
consensus::Membership membership_at_origin(const posix::DataOrigin& origin, GroupId group) {
  consensus::Membership membership;
  if (origin.kind != posix::DataOrigin::Kind::bootstrapped) {
    return membership;
  }
  for (const posix::DataOrigin::Member& member : origin.members) {
    (member.votes ? membership.voters : membership.learners).push_back(member.node);
  }
  std::ranges::sort(membership.voters);
  std::ranges::sort(membership.learners);
  if (group != node::kFirstGroup) {
    membership.weights = origin.weights;
  }
  return membership;
}

cluster::StoppedLog summarize_stopped_log(const StoppedMember& member, wal::RecoveredGroup log) {
  cluster::StoppedLog summary{
      .path = member.path(),
      .member = member.identity().member,
      .lineage = member.lineage_of(log),
      .entries = {log.discarded},
      .committed = std::max(log.discarded.index, group::take_commit_note(log).index),
      .membership = group::latest_membership(membership_at_origin(member.origin(), log.group), log),
      .is_quarantined = is_quarantined(member.path()).value_or(false)};
  for (const wal::LogEntry& entry : log.entries) {
    summary.entries.push_back(entry.id);
  }
  const consensus::Loss loss = group::repair_log(log, log.discarded.index, /*records_quarantined=*/false).loss;
  summary.has_lost_entries = loss.kind != consensus::Loss().kind || member.has_damaged_last_write();
  return summary;
}

}  // namespace

Status StoppedCluster::open(std::span<const std::string> paths) {
  for (const std::string& path : paths) {
    StoppedMember& member = *members_.emplace_back(std::make_unique<StoppedMember>());
    QUORATE_TRY(member.open(path));
    if (member.identity().effective_cluster() != identity().effective_cluster()) {
      return fail(ErrorCode::invalid,
                  "'" + members_.front()->path() + "' and '" + member.path() + "' belong to different clusters");
    }
  }
  return {};
}

std::vector<GroupId> StoppedCluster::groups() const {
  std::set<GroupId> groups;
  for (const auto& member : members_) {
    for (const wal::RecoveredGroup& log : member->groups()) {
      groups.insert(log.group);
    }
  }
  return {groups.begin(), groups.end()};
}

Result<StoppedCluster::NewestLog> StoppedCluster::newest_log_of(GroupId group, const consensus::Protocol& protocol) {
  std::vector<NewestLog> candidates;
  std::vector<cluster::StoppedLog> summaries;
  for (const auto& member : members_) {
    const auto log = std::ranges::find(member->groups(), group, &wal::RecoveredGroup::group);
    if (log != member->groups().end()) {
      QUORATE_TRY(member->check_log(*log));
      candidates.push_back({*member, *log, {}});
      summaries.push_back(summarize_stopped_log(*member, *log));
    }
  }
  const cluster::ElectionRules rules{
      .sizes = protocol.supports_quorum_sizes() ? identity().quorum_sizes : quorum::PhaseSizes(),
      .terms_rise = protocol.cores.ids_identify_prefix};
  NewestLog newest = candidates[static_cast<std::size_t>(&cluster::newest_log(summaries, rules) - summaries.data())];
  newest.has_all_writes = cluster::check_has_all_writes(summaries, rules);
  return newest;
}

Error explain_missing_writes(const Error& reason) {
  return reason.with_context("the copy may lack acknowledged writes")
      .with_advice(
          "list copies of the directories of a quorum of the voters. To go on with these, add --accept lost-writes");
}

}  // namespace quorate::server
