#include "cluster/recovery/survivors.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>

#include "base/text.h"

namespace quorate::cluster {
namespace {

std::set<NodeId> surveyed_members_named(std::span<const Survey> surveys, std::string_view name) {
  std::set<NodeId> found;
  for (const Survey& survey : surveys) {
    for (const Survey::Member& member : survey.members) {
      if (member.name == name || hex(member.node.value()) == name) {
        found.insert(member.node);
      }
    }
  }
  return found;
}

/// True if the member is linked to all survivors, and has the source's entry and a leader in each recovered group.
bool has_joined_survivors(const Survey& survey, std::span<const NodeId> survivors) {
  const auto is_linked = [&](NodeId other) { return survey.find(other) != nullptr && survey.find(other)->is_linked; };
  const auto has_joined = [&](const Survey::Log& log) {
    const bool is_recovered = survey.recovery && survey.recovery->source_of(log.group) != nullptr;
    return !is_recovered || (log.has_leader && survey.recovery->allows_campaign(log.group, log.last));
  };
  return std::ranges::all_of(survivors, is_linked) && std::ranges::all_of(survey.logs, has_joined);
}

}  // namespace

Result<LostMembers> find_lost_members(std::span<const Survey> surveys, std::string_view names) {
  LostMembers lost;
  for (const std::string_view name : split_items(names)) {
    const std::set<NodeId> found = surveyed_members_named(surveys, name);
    if (found.size() > 1) {
      return fail(ErrorCode::invalid, "several nodes are named " + std::string(name), "specify the node by its ID");
    }
    if (found.empty()) {
      lost.unknown.emplace_back(name);
    }
    lost.nodes.insert(lost.nodes.end(), found.begin(), found.end());
  }
  std::ranges::sort(lost.nodes);
  return lost;
}

std::string surveyed_names(std::span<const Survey> surveys, std::span<const NodeId> nodes) {
  std::map<NodeId, std::string> known;
  for (const Survey& survey : surveys) {
    for (const Survey::Member& member : survey.members) {
      const bool has_name = member.name != hex(member.node.value());
      if (std::ranges::count(nodes, member.node) != 0 && (has_name || !known.contains(member.node))) {
        known[member.node] = member.name;
      }
    }
  }
  std::vector<std::string> names;
  for (const auto& [node, name] : known) {
    names.push_back(name);
  }
  std::ranges::sort(names);
  return join(names, ",");
}

Status advance_recovery(std::span<const Survey> surveys, std::span<const NodeId> survivors,
                        std::span<const NodeId> lost, const DeliverRecovery& deliver) {
  if (surveys.size() < survivors.size()) {
    return fail(ErrorCode::busy, std::to_string(surveys.size()) + " of " + std::to_string(survivors.size()) +
                                     " survivors have restarted");
  }
  const Result<std::optional<RecoveryStep>> step = plan_recovery_step(surveys, lost);
  QUORATE_TRY(step);
  if (*step) {
    for (const NodeId receiver : (*step)->receivers) {
      const bool has_leader = std::ranges::find(surveys, receiver, &Survey::node)->logs.front().has_leader;
      const Rights rights = has_leader ? Rights::linearizable : Rights::local;
      QUORATE_TRY(deliver(receiver, rights, (*step)->recovery));
    }
    return fail(ErrorCode::busy, (*step)->recovery.is_frozen() ? "the survivors restart with a new cluster ID"
                                                               : "the survivors restart from the most recent logs");
  }
  for (const Survey& survey : surveys) {
    if (!has_joined_survivors(survey, survivors)) {
      return fail(ErrorCode::busy, survey.name + " has not caught up with the new leaders");
    }
  }
  return {};
}

}  // namespace quorate::cluster
