#include "library/service/placement/group_view.h"

#include <algorithm>
#include <map>
#include <tuple>

#include "base/hash.h"
#include "base/text.h"
#include "consensus/contract/membership_codec.h"
#include "library/service/member_options.h"
#include "library/state/group_number.h"
#include "service/change_safety_checks.h"

namespace quorate::library {
namespace {

std::uint64_t plan_id_of(GroupId successor, NodeId source, LogIndex end) {
  Hasher hasher;
  hasher.add(successor);
  hasher.add(source);
  hasher.add(end);
  return hasher.value();
}

/// The index up to which `copy` has the entries that any replica knows to be committed.
LogIndex committed_prefix(const ReplicaReport& copy, const ReplicaReports& reports) {
  LogIndex prefix;
  for (const auto& [member, other] : reports) {
    if (other.group == copy.group) {
      const LogIndex common = std::min(copy.last.index, other.slots.committed);
      const LogIndex stale = group::find_fork(copy.slots.lineage, other.slots.lineage, common, /*terms_rise=*/false);
      prefix = std::max(prefix, stale.is_none() ? common : std::min(common, stale.previous()));
    }
  }
  return prefix;
}

/// The highest term in which any replica has accepted `entry`. One replica's own term would not give a total order.
Term highest_acceptance(GroupId group, EntryId entry, const ReplicaReports& reports) {
  Term highest = entry.term;
  for (const auto& [member, copy] : reports) {
    for (const consensus::AcceptedRun& run : copy.slots.uncommitted) {
      const bool has_entry = run.term == entry.term && run.first <= entry.index && entry.index <= run.last;
      if (copy.group == group && has_entry) {
        highest = std::max(highest, run.accepted);
      }
    }
  }
  return highest;
}

/// The term that tells whether `copy` is more recent than `other`. If slots can be stale, the last one proves nothing.
/// The first slot in which the logs differ decides then, as in phase 1 of Paxos. None if there is no such slot.
Term deciding_term(const ReplicaReport& copy, const ReplicaReport& other, const ReplicaReports& reports) {
  const group::Lineage& own = copy.slots.lineage;
  if (own.runs.empty() || other.slots.lineage.runs.empty()) {
    return copy.last.term;
  }
  const LogIndex slot = group::find_fork(own, other.slots.lineage, copy.last.index, /*terms_rise=*/false);
  const Term proposed = std::ranges::lower_bound(own.runs, slot, {}, &group::Lineage::Run::last)->term;
  return slot.is_none() ? Term() : highest_acceptance(copy.group, {slot, proposed}, reports);
}

/// True if `other` has a slot that `source` lacks, and that may have been chosen.
bool has_other_slots(const ReplicaReport& other, const ReplicaReport& source) {
  return other.group == source.group && std::ranges::any_of(other.slots.uncommitted, [&](const auto& run) {
           const group::Lineage open{{{std::max(run.first, source.slots.committed.next()), run.last, run.term}}};
           return run.last > source.last.index ||
                  (run.last > source.slots.committed &&
                   !group::find_fork(open, source.slots.lineage, run.last, /*terms_rise=*/false).is_none());
         });
}

std::string line_of(const v1::ReplicaStatus& replica) {
  if (!replica.has_responded) {
    return replica.name + " does not respond";
  }
  return replica.name + (replica.is_voter ? " votes" : " does not vote") + ", has the log up to entry " +
         std::to_string(replica.log_index) +
         (replica.is_running ? ", and has applied " + std::to_string(replica.applied) + " commands"
                             : ", and its state machine is not running");
}

}  // namespace

GroupView::GroupView(const cluster::MemberTable& member_table, v1::GroupNumber number)
    : table(member_table), id(group_of(number)) {
  while (table.groups().contains(successor_of(id))) {
    id = successor_of(id);
  }
  placed = table.placement_of(id);
}

std::string GroupView::whereabouts() const {
  if (placed->is_lost()) {
    return group_text(id) + " has only an incomplete copy; see Node::plan_recovery, or delete it";
  }
  if (is_deleted()) {
    return group_text(id) + " was deleted";
  }
  return group_text(id) + " is not placed on this member, but on " + join(names_in(placed->wanted).voters, ", ");
}

std::string GroupView::name_of(NodeId member) const {
  const auto urls = table.urls().find(member);
  return urls == table.urls().end()
             ? ""
             : member_at(consensus::member_urls_from_text(member, urls->second.view()).urls).name;
}

v1::Placement GroupView::names_in(const consensus::Membership& members) const {
  v1::Placement names;
  for (const NodeId member : members.all_nodes()) {
    if (std::string name = name_of(member); !name.empty()) {
      (members.is_voter(member) ? names.voters : names.learners).push_back(std::move(name));
    }
  }
  std::ranges::sort(names.voters);
  std::ranges::sort(names.learners);
  return names;
}

v1::Result<consensus::Membership> GroupView::resolve(const v1::Placement& placement) const {
  std::map<std::string, NodeId> ids;
  for (const NodeId member : table.members()) {
    ids.emplace(name_of(member), member);
  }
  consensus::Membership target;
  for (const auto& [names, nodes] :
       {std::pair(&placement.voters, &target.voters), std::pair(&placement.learners, &target.learners)}) {
    for (const std::string& name : *names) {
      if (!ids.contains(name)) {
        return v1::Error{v1::ErrorCode::refused, "the cluster has no member '" + name + "'"};
      }
      nodes->push_back(ids.at(name));
    }
    std::ranges::sort(*nodes);
  }
  return target;
}

v1::Result<v1::MoveProgress> GroupView::progress(const ReplicaReports& reports) const {
  if (!table.groups().contains(id) || (is_deleted() && !is_recovering())) {
    return v1::Error{v1::ErrorCode::refused, "the cluster has no " + group_text(id)};
  }
  v1::MoveProgress move{is_moving()};
  for (const NodeId member : table.members()) {
    const ReplicaReport report = reports.contains(member) ? reports.at(member) : ReplicaReport();
    if (is_host(member) || !report.group.is_none()) {
      move.replicas.push_back({name_of(member), reports.contains(member), report.members.is_voter(member),
                               report.is_running, report.last.index.value(), report.applied});
    }
  }
  std::ranges::sort(move.replicas, {}, &v1::ReplicaStatus::name);
  move.description = join(move.replicas, "\n", line_of);
  return move;
}

v1::Result<v1::RecoveryPlan> GroupView::plan(const ReplicaReports& reports) const {
  const v1::Result<v1::MoveProgress> hosts = progress(reports);
  if (!hosts) {
    return hosts.error();
  }
  const auto rank = [&](const auto& one, const auto& other) {
    const ReplicaReport& copy = one.second;
    const bool is_kept = copy.group != id || is_host(one.first);  // a former host may be erasing its copy
    return std::tuple(is_kept, copy.group, committed_prefix(copy, reports), deciding_term(copy, other.second, reports),
                      copy.last.index, copy.is_running);
  };
  const auto& [source, best] = *std::ranges::max_element(
      reports, [&](const auto& one, const auto& other) { return rank(one, other) < rank(other, one); });
  const auto can_vote = [&](NodeId voter) {
    return reports.contains(voter) && reports.at(voter).group == id && reports.at(voter).is_sound;
  };
  if (!best.members.voters.empty() && service::has_quorum({{.membership = best.members}}, can_vote)) {
    return v1::Error{v1::ErrorCode::refused, "a majority of " + group_text(id) + " responds, so it needs no recovery"};
  }
  for (const auto& [member, copy] : reports) {
    if (copy.group == id && copy.reaches_majority && is_host(member)) {
      return v1::Error{v1::ErrorCode::not_done, name_of(member) + " still reaches a majority of " + group_text(id)};
    }
  }
  if (best.last.index.is_none()) {
    return v1::Error{v1::ErrorCode::refused, "no reachable member has a copy of " + group_text(id) +
                                                 "; to begin empty, delete it and place it again"};
  }
  const std::string name = name_of(source);
  std::string text = group_text(id) + " will continue on " + name + " alone, with all commands up to log entry " +
                     std::to_string(best.last.index.value()) +
                     ", including unacknowledged ones. Commands that only the lost hosts have are lost, even if they "
                     "were acknowledged. All other copies will be deleted.";
  for (const auto& [member, copy] : reports) {
    if (has_other_slots(copy, best)) {
      text += " " + name_of(member) + " has entries that do not fit this log. They are lost too.";
    }
  }
  if (!best.is_sound || !best.members.is_voter(source) || is_deleted()) {
    text += " The copy on " + name + " may be far behind: it was catching up, or did not vote.";
  }
  if (!best.is_running) {
    text += " The recovery waits until the state machine on " + name + " runs.";
  }
  const bool has_begun =
      is_recovering() && is_host(source) && best.group != id && best.last.index >= placed->origin_end;
  const std::uint64_t plan =
      has_begun ? plan_id_of(id, source, placed->origin_end) : plan_id_of(successor_of(id), source, best.last.index);
  return v1::RecoveryPlan{number_of(id), plan, name, hosts->replicas, text + "\n" + hosts->description};
}

bool GroupView::follows_plan(std::uint64_t plan) const {
  return placed != nullptr && std::ranges::any_of(placed->wanted.voters, [&](NodeId voter) {
           return plan_id_of(id, voter, placed->origin_end) == plan;
         });
}

}  // namespace quorate::library
