#include "library/service/placement/group_view.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/hash.h"
#include "base/text.h"
#include "cluster/recovery/newest_copy.h"
#include "consensus/contract/membership_codec.h"
#include "library/service/member_options.h"
#include "library/state/group_number.h"
#include "node/replicas/erasure_proof.h"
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

cluster::LogCopy log_copy_of(const ReplicaReport& report) {
  if (report.slots.lineage.runs.empty()) {
    return {
        .last = report.last, .committed = report.committed, .lineage = node::decode_held_history(report.log).lineage};
  }
  return {.last = report.last,
          .committed = report.slots.committed,
          .lineage = report.slots.lineage,
          .has_independent_slots = true,
          .uncommitted = report.slots.uncommitted};
}

/// The member with the newest copy of the latest timeline that has one.
const ReplicaReports::value_type& choose_source(const GroupView& view, const ReplicaReports& reports) {
  using Report = ReplicaReports::value_type;
  // A former host may be erasing its copy.
  const auto is_kept = [&view](const Report& one) { return one.second.group != view.id || view.is_host(one.first); };
  const auto timeline_rank = [&](const Report& one) { return std::pair(is_kept(one), one.second.group); };
  const GroupId timeline = std::ranges::max_element(reports, {}, timeline_rank)->second.group;
  std::vector<const Report*> copies;
  for (const Report& one : reports) {
    if (one.second.group == timeline) {
      copies.push_back(&one);
    }
  }
  const auto candidate_of = [&](const Report& one) {
    return cluster::Candidate{.log = log_copy_of(one.second), .is_last_resort = !is_kept(one)};
  };
  return *cluster::choose_newest(copies, candidate_of, [](const Report& one) { return one.second.is_running; });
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
  const auto& [source, best] = choose_source(*this, reports);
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
    if (copy.group == best.group && cluster::has_other_slots(log_copy_of(copy), log_copy_of(best))) {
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
