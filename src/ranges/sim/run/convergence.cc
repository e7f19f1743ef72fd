#include "ranges/sim/run/convergence.h"

#include <algorithm>
#include <vector>

#include "ranges/sim/event_text.h"

namespace quorate::ranges::simulated {
namespace {

using Ranges = std::vector<const RangeState*>;

std::string wrong_members(const RangeObserver& ranges, const RangeState& state) {
  const Cluster& cluster = ranges.cluster();
  const Descriptor& range = state.descriptor;
  if (state.merge || !range.is_steady()) {
    return "a merge or a move does not end: " + text_of(state);
  }
  const std::vector<Server*> servers = cluster.servers();
  const auto& nodes = key_space_of(*servers.front(), kind_of(range.id)).range_table().nodes;
  const auto is_drained = [&](NodeId node) { return nodes.contains(node) && nodes.at(node).is_draining; };
  const std::size_t wanted = std::min(ranges.options().placement.replicas, servers.size());
  const std::size_t usable = cluster.servers([&](const Server& server) { return !is_drained(server.id()); }).size();
  const auto is_misplaced = [&](NodeId node) { return cluster.server(node).is_gone || is_drained(node); };
  const bool is_right = usable < wanted
                            ? range.voters.size() >= usable
                            : range.voters.size() == wanted && std::ranges::none_of(range.voters, is_misplaced);
  return is_right ? "" : "a range has the wrong voters: " + text_of(state);
}

std::string wrong_replicas(const Cluster& cluster, const Descriptor& range) {
  const LogIndex last = status_of(*cluster.leader_of(group_of(range.id)), range.id)->last;
  for (const NodeId voter : range.voters) {
    const Server& server = cluster.server(voter);
    if (server.is_gone) {
      continue;
    }
    const auto status = status_of(server, range.id);
    const char* wrong = nullptr;
    if (!status) {
      wrong = "is missing";
    } else if (state_machine_of(server, range.id)->applied() != last) {
      wrong = "is behind";
    } else if (status->loss.kind != consensus::Loss::Kind::none) {
      wrong = "is not repaired";
    } else if (!status->is_quiesced) {
      wrong = "does not quiesce";
    }
    if (wrong != nullptr) {
      return std::string("a replica ") + wrong + ": " + text_of(voter) + " " + text_of(range.id);
    }
  }
  return {};
}

std::string wrong_range_table(const Server& server, const KeySpace& key_space, const Ranges& ranges) {
  const RangeTable& range_table = key_space.range_table();
  for (const RangeState* state : ranges) {
    const RangeEntry* const entry = range_table.find(state->descriptor.id);
    if (entry == nullptr || entry->descriptor != state->descriptor) {
      return "a directory is wrong: " + text_of(server.id()) + " has " +
             (entry == nullptr ? "nothing" : text_of(entry->descriptor)) + " for " + text_of(state->descriptor);
    }
  }
  if (range_table.ranges.size() != ranges.size()) {
    return "a directory has too many ranges: " + text_of(server.id());
  }
  const std::span<const Step> steps = key_space.steps();
  return steps.empty() ? "" : "placement goes on: " + text_of(steps.front().range) + " because " + steps.front().reason;
}

/// True if this obsolete replica is deliberately kept as a second copy of its keys, because the range that replaced it
/// in a recovery has only one voter. That happens, for example, when all other nodes are draining.
bool is_second_copy(const RangeObserver& ranges, const Server& server, RangeId range) {
  const RangeStateMachine* const state_machine = state_machine_of(server, range);
  const auto is_alone = [&](const auto& entry) {
    const Descriptor& own = state_machine->state().descriptor;
    const Descriptor& listed = entry.second.descriptor;
    return listed.voters.size() == 1 && (own.contains(listed.start) || listed.contains(own.start));
  };
  return state_machine != nullptr && ranges.options().placement.replicas > 1 &&
         std::ranges::any_of(key_space_of(server, kind_of(range)).range_table().ranges, is_alone);
}

std::string leftovers(const RangeObserver& ranges, const Server& server) {
  const auto entry_of = [&](RangeId range) { return key_space_of(server, kind_of(range)).range_table().find(range); };
  const auto is_needed = [&](RangeId range) {
    return (entry_of(range) != nullptr && entry_of(range)->descriptor.has_member(server.id())) ||
           is_second_copy(ranges, server, range);
  };
  const auto stray = [&](const char* what, RangeId range) {
    return std::string("a stray ") + what + ": " + text_of(server.id()) + " " + text_of(range);
  };
  for (const RangeStateMachine* state_machine : state_machines_of(server)) {
    if (!is_needed(state_machine->range())) {
      return stray("replica", state_machine->range());
    }
  }
  for (const GroupId group : server.node().groups_with_records()) {
    if (!is_needed(range_of(group))) {
      return stray("record", range_of(group));
    }
  }
  for (const GroupId group : server.host().retired_groups()) {
    if (entry_of(range_of(group)) == nullptr) {
      return stray("tombstone", range_of(group));
    }
  }
  const std::vector<GroupId> absent = server.host().absent_groups();
  return absent.empty() ? "" : stray("log", range_of(absent.front()));
}

}  // namespace

std::string missing_leader(RangeObserver& ranges) {
  const Cluster& cluster = ranges.cluster();
  for (const RangeState* state : ranges.present()) {
    if (cluster.leader_of(group_of(state->descriptor.id)) == nullptr) {
      return "a range has no leader: " + text_of(*state);
    }
  }
  return ranges.has_first_ranges() ? "" : "no range exists";
}

std::string missing_convergence(RangeObserver& ranges) {
  const Cluster& cluster = ranges.cluster();
  if (cluster.servers().size() != cluster.members().size()) {
    return "a server is down";
  }
  std::string wrong = missing_leader(ranges);
  const auto unless_wrong = [&wrong](const auto& check) { wrong = wrong.empty() ? check() : wrong; };
  const Ranges present = ranges.present();
  for (const RangeState* state : present) {
    unless_wrong([&] { return wrong_members(ranges, *state); });
  }
  for (const Server* server : cluster.servers()) {
    for (const KeySpace* one : key_spaces_of(*server)) {
      unless_wrong([&] { return wrong_range_table(*server, *one, ranges.checker(one->options().kind).present()); });
    }
    unless_wrong([&] { return leftovers(ranges, *server); });
  }
  for (const RangeState* state : present) {
    unless_wrong([&] { return wrong_replicas(cluster, state->descriptor); });
  }
  return wrong;
}

}  // namespace quorate::ranges::simulated
