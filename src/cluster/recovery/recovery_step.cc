#include "cluster/recovery/recovery_step.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "base/hash.h"
#include "base/text.h"
#include "cluster/recovery/newest_copy.h"
#include "consensus/contract/recency.h"
#include "consensus/quorum/quorum.h"

namespace quorate::cluster {
namespace {

using group::QuorumRecovery;
using Surveys = std::vector<const Survey*>;

/// A recovery raises the cluster id by at most this much, depending on its survivors. So two recoveries with different
/// survivors almost certainly refuse each other.
constexpr std::uint64_t kMaxClusterIdStep = 1U << 20;
/// A survivor may have missed this many recoveries that were begun. It limits what a later recovery inherits.
constexpr std::uint64_t kMaxMissedRecoveries = 100;

bool is_in(std::span<const NodeId> nodes, NodeId node) { return std::ranges::count(nodes, node) != 0; }

const Survey* survey_from(const Surveys& surveys, NodeId node) {
  const auto found = std::ranges::find(surveys, node, &Survey::node);
  return found == surveys.end() ? nullptr : *found;
}

std::string surveyed_name(const Surveys& surveys, NodeId node) {
  for (const Survey* survey : surveys) {
    if (const Survey::Member* member = survey->find(node); member != nullptr && member->name != hex(node.value())) {
      return member->name;
    }
  }
  return hex(node.value());
}

/// True if the node has responded, or has a link to one that has.
bool is_running(const Surveys& surveys, NodeId node) {
  return std::ranges::any_of(surveys, [node](const Survey* survey) {
    return survey->node == node || (survey->find(node) != nullptr && survey->find(node)->is_linked);
  });
}

/// The member with the most recent log of `group`. At least one must have that group.
const Survey& most_recent(const Surveys& surveys, GroupId group) {
  Surveys holders = surveys;
  std::erase_if(holders, [group](const Survey* survey) { return survey->log_of(group) == nullptr; });
  const auto candidate_of = [group](const Survey& survey) { return Candidate{*survey.log_of(group)}; };
  return *choose_newest(holders, candidate_of, [group](const Survey& survey) {
    const Survey::Log& log = *survey.log_of(group);
    return std::tuple(!log.is_damaged, !log.is_untrusted, log.membership.is_voter(survey.node));
  });
}

/// The member that has come furthest in the sequence of recoveries.
const Survey& most_recovered(const Surveys& surveys) {
  return *std::ranges::max(surveys, {}, [](const Survey* survey) {
    return std::tuple(survey->cluster, survey->recovery.has_value(), !survey->is_frozen());
  });
}

bool is_same_cluster(const Survey& latest, const Survey& other) {
  return latest.cluster == other.cluster || (latest.recovery && latest.recovery->covers(other.cluster));
}

/// The surveys in the order of their ids, without those of members that an earlier recovery has left behind, or that
/// run with an empty disk.
Surveys without_former_members(std::span<const Survey> surveys) {
  std::map<NodeId, const Survey*> by_id;
  for (const Survey& survey : surveys) {
    const auto excludes_it = [&survey](const Survey& other) {
      return other.recovery && !other.is_frozen() && other.cluster != survey.cluster &&
             other.recovery->covers(survey.cluster) && !other.recovery->has_survivor(survey.node);
    };
    const bool has_data = survey.logs.front().last.index > LogIndex(1);
    if (has_data && std::ranges::none_of(surveys, excludes_it)) {
      by_id.emplace(survey.node, &survey);
    }
  }
  Surveys sorted;
  for (const auto& [node, survey] : by_id) {
    sorted.push_back(survey);
  }
  return sorted;
}

/// A voter in repair waits for all other voters. So while one of them is down, it cannot help to elect a leader.
bool has_running_quorum(const Surveys& survivors, const Survey::Log& newest) {
  const consensus::Membership& members = newest.membership;
  const auto runs = [&](NodeId node) { return is_running(survivors, node); };
  const auto has_leader = [&](const Survey* survey) {
    return survey->log_of(newest.group) != nullptr && survey->log_of(newest.group)->has_leader;
  };
  const bool can_repair = std::ranges::all_of(members.voters, runs) || std::ranges::any_of(survivors, has_leader);
  const auto counts = [&](NodeId node) {
    const Survey* const survey = survey_from(survivors, node);
    const Survey::Log* const log = survey == nullptr ? nullptr : survey->log_of(newest.group);
    return runs(node) && (can_repair || log == nullptr || log->is_sound());
  };
  return quorum::has_quorum({members.voters, members.outgoing_voters, members.weights}, counts);
}

std::vector<RecoveryStep::Group> choose_sources(const Surveys& survivors) {
  std::set<GroupId> ids;
  for (const Survey* survey : survivors) {
    for (const Survey::Log& log : survey->logs) {
      ids.insert(log.group);
    }
  }
  std::vector<RecoveryStep::Group> groups;
  for (const GroupId id : ids) {
    const Survey& source = most_recent(survivors, id);
    const Survey::Log& log = *source.log_of(id);
    if (!log.membership.voters.empty()) {
      groups.push_back(
          {{id, source.node, log.last}, log.name, has_running_quorum(survivors, log), log.applied >= log.last.index});
    }
  }
  return groups;
}

/// Invariant 3. The source must also be able to win an election, because QuorumRecovery::allows_campaign() relies on
/// it.
Status check_source(const Surveys& survivors, const RecoveryStep::Group& group) {
  const Survey& source = *survey_from(survivors, group.source.node);
  const Survey::Log& newest = *source.log_of(group.source.group);
  if (newest.is_damaged) {
    return fail(ErrorCode::invalid, source.name + " has the most recent log of " + group.name + ", but it is damaged",
                "to continue without that member, stop it and add it to --lost");
  }
  for (const Survey* other : survivors) {
    const Survey::Log* const log = other->log_of(newest.group);
    if (log != nullptr && (log->committed > newest.last.index || consensus::is_more_recent(log->last, newest.last) ||
                           !group::find_fork(newest.lineage, log->lineage, log->committed, true).is_none())) {
      return fail(ErrorCode::invalid,
                  source.name + " and " + other->name + " have different histories of " + group.name,
                  "stop the members whose history you give up, and add them to --lost");
    }
  }
  return {};
}

/// Invariant 1, as far as it concerns the members that are not declared lost.
Status check_survivors(const Surveys& survivors, const consensus::Membership& members, std::span<const NodeId> lost) {
  std::vector<std::string> silent;
  for (const NodeId node : members.all_nodes()) {
    if (!is_in(lost, node) && survey_from(survivors, node) == nullptr) {
      silent.push_back(surveyed_name(survivors, node));
    }
  }
  if (!silent.empty()) {
    std::ranges::sort(silent);
    return fail(ErrorCode::invalid,
                "the cluster has lost its quorum, and there is no response from " + join(silent, ",") +
                    ", or their disks are empty",
                "start those members with their data, or add them to --lost");
  }
  for (const Survey* survey : survivors) {
    if (!survey->objection.empty()) {
      return fail(ErrorCode::invalid, survey->name + " cannot take part in a recovery: it " + survey->objection);
    }
    if (!members.contains(survey->node)) {
      return fail(ErrorCode::invalid, survey->name + " runs, but is not a member in the most recent log",
                  "stop it, and add it to --lost");
    }
  }
  return {};
}

QuorumRecovery freeze(const Surveys& survivors, const Survey& newest) {
  const consensus::Membership& members = newest.logs.front().membership;
  const Survey& latest = most_recovered(survivors);
  const QuorumRecovery before = latest.recovery.value_or(QuorumRecovery());
  QuorumRecovery recovery;
  std::set<NodeId> known(before.lost.begin(), before.lost.end());
  Hasher hasher;
  for (const Survey* survey : survivors) {
    const NodeId node = survey->node;
    const Survey::Member* const listed = newest.find(node) != nullptr ? newest.find(node) : survey->find(node);
    const Survey::Member member = listed != nullptr ? *listed : Survey::Member();
    recovery.survivors.push_back({node, member.peer_urls, members.is_voter(node) || member.will_vote});
    recovery.used_range_ids = std::max(recovery.used_range_ids, survey->used_range_ids);
    for (const Survey::Member& other : survey->members) {
      known.insert(other.node);
    }
    hasher.add(node);
  }
  const std::uint64_t skipped_before = before.used_range_ids + (before.is_frozen() ? 0 : kRangeIdsOfLoggedSplits);
  recovery.used_range_ids = std::clamp(skipped_before, recovery.used_range_ids,
                                       recovery.used_range_ids + kMaxMissedRecoveries * kRangeIdsOfLoggedSplits);
  for (const NodeId node : members.all_nodes()) {
    known.insert(node);
  }
  std::ranges::copy_if(known, std::back_inserter(recovery.lost),
                       [&recovery](NodeId node) { return !recovery.has_survivor(node); });
  const std::uint64_t step = 1 + hasher.value() % kMaxClusterIdStep;
  recovery.cluster = ClusterId(latest.cluster.value() + step);
  recovery.former_cluster_ids = before.former_cluster_ids + step;
  return recovery;
}

/// True if the survivors have begun a recovery that has the members of `fresh`, and can finish it. A frozen one must
/// also have its URLs, because it may come from a caller whom only one member has accepted.
bool can_continue(const Surveys& survivors, const QuorumRecovery& fresh) {
  const Survey& latest = most_recovered(survivors);
  if (latest.is_frozen()) {
    const QuorumRecovery& begun = *latest.recovery;
    return begun.survivors == fresh.survivors && begun.lost == fresh.lost &&
           begun.used_range_ids == fresh.used_range_ids && std::ranges::all_of(survivors, [&](const Survey* one) {
             return one->cluster != begun.cluster || one->recovery == begun;
           });
  }
  const auto has_its_id = [&latest](const Survey* survey) { return survey->cluster == latest.cluster; };
  return latest.recovery && std::ranges::any_of(survivors, &Survey::is_frozen) &&
         std::ranges::all_of(survivors, has_its_id) &&
         std::ranges::equal(latest.recovery->survivors, survivors, {}, &consensus::MemberUrls::node, &Survey::node);
}

/// Later recoveries build on these numbers, so a caller whose rights may be stale must not exhaust them.
bool is_plausible(const Survey& own, const QuorumRecovery& recovery, Rights rights) {
  const std::uint64_t former_ids = own.recovery ? own.recovery->former_cluster_ids : 0;
  const bool is_near = recovery.former_cluster_ids <= former_ids + kMaxMissedRecoveries * kMaxClusterIdStep;
  return (is_near || rights == Rights::linearizable) && recovery.used_range_ids < kRangeIdsPerKeySpace / 2 &&
         std::ranges::none_of(recovery.lost, [&recovery](NodeId node) { return recovery.has_survivor(node); });
}

/// Invariants 1 and 5, for a member that is asked to freeze.
Status check_freeze(const Survey& own, const QuorumRecovery& wanted, Rights rights) {
  bool reaches_survivor = false;
  for (const Survey::Member& member : own.members) {
    if (wanted.has_survivor(member.node)) {
      reaches_survivor |= member.node != own.node && (member.is_linked || member.has_other_cluster_id);
    } else if (member.is_linked) {
      return fail(ErrorCode::invalid, member.name + " is up, so it is not lost");
    } else if (!is_in(wanted.lost, member.node)) {
      return fail(ErrorCode::invalid, member.name + " neither takes part in the recovery nor is lost");
    }
  }
  if (own.logs.front().has_leader && rights != Rights::linearizable) {
    return fail(ErrorCode::busy, own.name + " has a leader, which must confirm the caller's rights");
  }
  return reaches_survivor ? Status() : fail(ErrorCode::busy, own.name + " reaches no other survivor");
}

/// Invariants 2 and 5, for a frozen member. A link needs the new cluster id, so it shows that the peer is frozen too.
Status check_release(const Survey& own, const QuorumRecovery& wanted) {
  bool is_confirmed = false;
  for (const Survey::Member& member : own.members) {
    if (member.node == own.node || !wanted.has_survivor(member.node)) {
      continue;
    }
    if (member.has_other_cluster_id) {
      return fail(ErrorCode::busy, own.name + " has not seen " + member.name + " frozen");
    }
    is_confirmed |= member.is_linked;
  }
  if (!is_confirmed) {
    return fail(ErrorCode::busy, own.name + " reaches no other survivor");
  }
  for (const QuorumRecovery::Source& source : wanted.sources) {
    const EntryId last = own.log_of(source.group) != nullptr ? own.log_of(source.group)->last : EntryId();
    if (source.node == own.node ? last != source.end : consensus::is_more_recent(last, source.end)) {
      return fail(ErrorCode::busy, "the log of " + own.name + " is not the one for which the recovery was planned");
    }
  }
  return {};
}

}  // namespace

Result<std::optional<RecoveryStep>> plan_recovery_step(std::span<const Survey> surveys, std::span<const NodeId> lost) {
  Surveys responding = without_former_members(surveys);
  Surveys survivors = responding;
  std::erase_if(survivors, [lost](const Survey* survey) { return is_in(lost, survey->node); });
  if (!survivors.empty()) {
    const Survey& latest = most_recovered(survivors);
    for (const Survey* other : survivors) {
      if (!is_same_cluster(latest, *other)) {
        return fail(ErrorCode::invalid, latest.name + " and " + other->name + " belong to different clusters",
                    "stop the one that you give up, and add it to --lost");
      }
    }
  }
  for (const NodeId node : lost) {
    if (is_running(responding, node)) {
      return fail(ErrorCode::invalid, surveyed_name(responding, node) + " is up, so it is not lost",
                  "remove it from --lost");
    }
  }
  if (survivors.empty()) {
    return std::nullopt;
  }
  const Survey& newest = most_recent(survivors, survivors.front()->logs.front().group);
  const consensus::Membership& members = newest.logs.front().membership;
  RecoveryStep step{.groups = choose_sources(survivors)};
  if (std::ranges::all_of(step.groups, &RecoveryStep::Group::has_quorum) &&
      std::ranges::none_of(survivors, &Survey::is_frozen)) {
    return std::nullopt;
  }
  QUORATE_TRY(check_survivors(survivors, members, lost));
  step.recovery = freeze(survivors, newest);
  if (can_continue(survivors, step.recovery)) {
    step.recovery = *most_recovered(survivors).recovery;
  }
  const auto has_it = [&step](const Survey* survey) { return survey->recovery == step.recovery; };
  if (step.recovery.is_frozen()) {
    const bool are_all_frozen = std::ranges::all_of(survivors, has_it);
    for (const RecoveryStep::Group& group : step.groups) {
      QUORATE_TRY(check_source(survivors, group));
      if (are_all_frozen) {
        step.recovery.sources.push_back(group.source);
      }
    }
  }
  for (const Survey* survey : survivors) {
    if (!has_it(survey)) {
      step.receivers.push_back(survey->node);
    }
  }
  return step;
}

Status check_recovery(const Survey& own, const std::optional<QuorumRecovery>& stored, const QuorumRecovery& wanted,
                      Rights rights) {
  if (!is_plausible(own, wanted, rights) || !wanted.has_survivor(own.node) || !wanted.covers(own.cluster) ||
      !own.objection.empty()) {
    return fail(ErrorCode::invalid, own.name + " cannot take part in this recovery");
  }
  if (wanted.is_frozen()) {
    const ClusterId latest = stored ? stored->cluster : own.cluster;
    return wanted.cluster > latest ? check_freeze(own, wanted, rights)
                                   : fail(ErrorCode::busy, own.name + " takes part in a later recovery");
  }
  QuorumRecovery frozen = wanted;
  frozen.sources.clear();
  if (own.recovery != frozen || stored != frozen) {
    return fail(ErrorCode::busy, own.name + " is not frozen for this recovery");
  }
  return check_release(own, wanted);
}

Result<bool> accept_recovery(const Survey& own, env::FileSystem& files, const QuorumRecovery& wanted, Rights rights) {
  const Result<std::optional<QuorumRecovery>> stored = group::read_quorum_recovery(files, own.cluster);
  QUORATE_TRY(stored);
  if (*stored == wanted) {
    return false;
  }
  QUORATE_TRY(check_recovery(own, *stored, wanted, rights));
  QUORATE_TRY(group::write_quorum_recovery(files, wanted));
  return true;
}

}  // namespace quorate::cluster
