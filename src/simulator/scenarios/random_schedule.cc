#include "simulator/scenarios/random_schedule.h"

#include <algorithm>

#include "consensus/contract/membership_codec.h"

namespace quorate::scenarios {

using consensus::TimerKind;

quorum::PhaseSizes draw_quorum_sizes(Quorums quorums, std::uint64_t voters, Random& random) {
  if (quorums == Quorums::majorities) {
    return {};
  }
  const std::uint64_t phase_2 = 1 + random.uniform(voters);
  const std::uint64_t phase_1 = voters + 1 - phase_2 + random.uniform(phase_2);
  return {static_cast<std::uint32_t>(phase_1), static_cast<std::uint32_t>(phase_2)};
}

RandomSchedule::RandomSchedule(const consensus::Protocol& protocol, std::uint64_t seed, bool records_text,
                               Quorums quorums, bool may_quiesce)
    : random_(seed),
      cluster_(protocol, records_text),
      count_(random_.uniform(3) == 0 ? 5 : 3),
      quorum_sizes_(draw_quorum_sizes(quorums, count_, random_)),
      may_quiesce_(may_quiesce) {
  Cluster::Options options;
  options.core.quorum_sizes = quorum_sizes_;
  options.core.may_quiesce = may_quiesce;
  options.manual_disk = true;
  options.core.pre_vote = random_.uniform(4) != 0;
  options.core.check_quorum = random_.uniform(4) != 0;
  options.core.election_timeout = std::chrono::milliseconds(300);
  options.core.window_messages = 1 + random_.uniform(4);
  options.core.window_entries = 1 + random_.uniform(8);
  options.core.max_entries_per_message = 1 + random_.uniform(3);
  changes_members_ = random_.uniform(2) == 0;
  for (std::uint64_t id = 1; id <= count_; ++id) {
    options.core.initial_membership.voters.emplace_back(id);
  }
  for (std::uint64_t id = 1; id <= count_; ++id) {
    cluster_.add_node(NodeId(id), options);
    restart(NodeId(id));
  }
}

void RandomSchedule::run(int steps) {
  // Vary the fault rate between runs: with rare faults, the cluster makes more progress.
  const std::uint64_t fault_rarity = 1 + random_.uniform(4);
  for (int i = 0; i < steps && cluster_.violations().empty(); ++i) {
    const std::uint64_t choice = random_.uniform(100);
    act(choice >= 78 && random_.uniform(fault_rarity) != 0 ? choice % 78 : choice);
  }
}

/// Ends all faults, then checks that the cluster elects a leader, has every node as a member again, and commits.
std::string RandomSchedule::heal() {
  cluster_.cut_links.clear();
  cluster_.carries_snapshots = true;
  for (const NodeId node : cluster_.node_ids()) {
    if (!cluster_.is_alive(node)) {
      restart(node);
    }
  }
  if (may_quiesce_) {
    cluster_.link_all();
  }
  for (int round = 0; round < 60 && cluster_.violations().empty(); ++round) {
    cluster_.settle();
    if (is_healthy()) {
      return {};
    }
    for (const NodeId node : cluster_.node_ids()) {
      cluster_.fire(node, TimerKind::heartbeat);
      cluster_.fire(node, TimerKind::retry);
    }
    cluster_.settle();
    // Only one node's election timer fires in each round, so that no two candidates compete.
    const NodeId node(1 + static_cast<std::uint64_t>(round) / 2 % count_);
    cluster_.fire(node, TimerKind::election);
    cluster_.settle();
    for (const NodeId each : cluster_.node_ids()) {
      if (cluster_.core(each).status().role == consensus::Role::leader) {
        if (cluster_.core(each).status().membership != everybody()) {
          cluster_.reconfigure(each, everybody());
        }
        cluster_.propose(each, {"healed" + std::to_string(round)});
        cluster_.settle();
      }
    }
  }
  std::string text = "not healed:";
  for (const NodeId node : cluster_.node_ids()) {
    text += "\n" + cluster_.format_status(node);
  }
  return cluster_.violations().empty() && !waits_for_damaged() ? text : std::string();
}

std::string RandomSchedule::run_until_quiesced() {
  for (int tick = 0; tick < 10; ++tick) {
    // The leader may still step down, because no quorum responded to it during the faults.
    if (std::string unhealed = is_healthy() ? "" : heal(); !is_healthy()) {
      return unhealed;
    }
    cluster_.fire(cluster_.core(NodeId(1)).status().leader, TimerKind::heartbeat);
    cluster_.settle();
  }
  for (const NodeId node : cluster_.node_ids()) {
    const consensus::CoreStatus status = cluster_.core(node).status();
    const auto has_timer = [&] {
      return cluster_.is_armed(node, TimerKind::election) || cluster_.is_armed(node, TimerKind::heartbeat);
    };
    if (!status.is_quiesced || status.min_match != status.last || has_timer()) {
      return "does not quiesce: " + cluster_.format_status(node);
    }
  }
  return {};
}

consensus::Membership RandomSchedule::everybody() const {
  return {.voters = cluster_.node_ids(), .outgoing_voters = {}, .learners = {}};
}

/// Asks a random node to change to a random membership. It may have one voter or several, may have learners, and may
/// exclude the leader.
void RandomSchedule::change_members() {
  const NodeId requested = any_node();
  if (random_.uniform(2) == 0 && cluster_.is_alive(requested)) {
    cluster_.reconfigure(requested, one_voter_away(cluster_.core(requested).status().membership));
    return;
  }
  consensus::Membership target;
  for (const NodeId node : cluster_.node_ids()) {
    const std::uint64_t part = random_.uniform(4);
    if (part < 2) {
      target.voters.push_back(node);
    } else if (part == 2) {
      target.learners.push_back(node);
    }
  }
  cluster_.reconfigure(requested, target);
}

/// Returns `from` with one random voter added or removed. A majority of the result may share only one node with a
/// majority of `from`, which is the case that M-01 covers.
consensus::Membership RandomSchedule::one_voter_away(const consensus::Membership& from) {
  const NodeId node = any_node();
  consensus::Membership target{.voters = from.voters, .outgoing_voters = {}, .learners = {}};
  if (std::erase(target.voters, node) == 0) {
    target.voters.insert(std::ranges::upper_bound(target.voters, node), node);
  }
  return target;
}

/// True if it is safe for `node` to lose durable entries and promises: all other disks are intact, and the other nodes
/// can commit without `node`. In that case no committed entry is lost (F-D6).
bool RandomSchedule::may_lose_data(NodeId node) const {
  return std::ranges::none_of(cluster_.node_ids(), [&](NodeId each) {
    return each != node && (cluster_.loss_of(each).kind != consensus::Loss::Kind::none || is_needed(node, each));
  });
}

void RandomSchedule::damage(NodeId node) {
  if (!may_lose_data(node)) {
    return;
  }
  const LogIndex base = cluster_.written(node).discarded.index;
  const std::uint64_t entries = cluster_.written(node).log.size();
  cluster_.damage(node, LogIndex(base.value() + random_.uniform(entries + 1)), random_.uniform(2) == 0);
}

/// True if some node's log has a membership that cannot form a quorum without a damaged node. A leader that did not
/// know of the damage may have begun such a change.
bool RandomSchedule::waits_for_damaged() const {
  return std::ranges::any_of(cluster_.node_ids(), [this](NodeId damaged) {
    return cluster_.loss_of(damaged).kind != consensus::Loss::Kind::none &&
           std::ranges::any_of(cluster_.node_ids(), [&](NodeId each) { return is_needed(damaged, each); });
  });
}

/// True if one of the memberships in the log of `observer` cannot form a quorum without `node`.
bool RandomSchedule::is_needed(NodeId node, NodeId observer) const {
  const auto is_needed_among = [this, node](const std::vector<NodeId>& voters) {
    return voters.size() <= quorum_sizes_.larger_of(voters.size()) && std::ranges::find(voters, node) != voters.end();
  };
  const auto is_needed_in = [&](const consensus::Membership& membership) {
    return is_needed_among(membership.voters) || is_needed_among(membership.outgoing_voters);
  };
  const Disk& disk = cluster_.written(observer);
  const bool has_membership = !disk.membership.voters.empty();
  return is_needed_in(has_membership ? disk.membership : cluster_.config_of(observer).initial_membership) ||
         std::ranges::any_of(disk.log, [&](const auto& slot) {
           return slot.second.kind == consensus::EntryKind::configuration &&
                  is_needed_in(consensus::decode_configuration(slot.second.payload.view())->membership);
         });
}

void RandomSchedule::restart(NodeId node) {
  cluster_.start(node);
  for (const NodeId other : cluster_.node_ids()) {
    if (other != node && cluster_.is_alive(other)) {
      cluster_.step(other, consensus::PeerUp{node, cluster_.incarnation_of(node)});
      cluster_.step(node, consensus::PeerUp{other, cluster_.incarnation_of(other)});
    }
  }
}

/// Isolates a node, or heals an earlier partition.
void RandomSchedule::toggle_isolation(NodeId node) {
  if (!cluster_.cut_links.empty()) {
    cluster_.cut_links.clear();
    return;
  }
  for (const NodeId other : cluster_.node_ids()) {
    cluster_.cut_links.insert({node, other});
    cluster_.cut_links.insert({other, node});
  }
}

void RandomSchedule::act(std::uint64_t choice) {
  const NodeId node = any_node();
  if (choice < 55) {
    if (!cluster_.network.empty()) {
      // Deliver a message: usually the oldest, sometimes a random one.
      const std::size_t size = cluster_.network.size();
      cluster_.deliver(random_.uniform(3) == 0 ? random_.uniform(size) : 0);
    }
  } else if (choice < 70) {
    cluster_.persist(node, 1 + random_.uniform(2));
  } else if (choice < 71) {
    if (!cluster_.snapshots.empty()) {
      cluster_.send_snapshot(random_.uniform(cluster_.snapshots.size()), random_.uniform(3) != 0);
    }
  } else if (choice < 72) {
    cluster_.read(node, "r");
  } else if (choice < 73 && changes_members_) {
    change_members();
  } else if (choice < 78) {
    cluster_.propose(node, {"v" + std::to_string(++proposals_)});
  } else if (choice < 81) {
    if (cluster_.is_armed(node, TimerKind::election)) {
      cluster_.fire(node, TimerKind::election);
    }
  } else if (choice < 87) {
    const TimerKind kind = cluster_.is_armed(node, TimerKind::heartbeat) ? TimerKind::heartbeat : TimerKind::retry;
    if (cluster_.is_armed(node, kind)) {
      cluster_.fire(node, kind);
    }
  } else {
    act_on_links_and_incarnations(choice, node);
  }
}

void RandomSchedule::act_on_links_and_incarnations(std::uint64_t choice, NodeId node) {
  if (choice < 91) {
    if (!cluster_.network.empty()) {
      cluster_.network.erase(cluster_.network.begin() +
                             static_cast<std::ptrdiff_t>(random_.uniform(cluster_.network.size())));
    }
  } else if (choice < 94) {
    if (!cluster_.network.empty() && cluster_.network.size() < 200) {
      cluster_.network.push_back(cluster_.network[random_.uniform(cluster_.network.size())]);
    }
  } else if (choice < 96) {
    if (may_quiesce_ && cluster_.is_alive(node) && random_.uniform(3) == 0 && may_lose_data(node)) {
      cluster_.make_uninitialized(node, /*owns_membership=*/true);
    } else if (cluster_.is_alive(node)) {
      cluster_.crash(node, random_.uniform(3));
      if (random_.uniform(4) == 0) {
        damage(node);
      }
    } else {
      restart(node);
    }
  } else if (choice < 98) {
    if (!cluster_.is_alive(node)) {
      restart(node);
    } else {
      const NodeId other = any_node();
      if (other != node) {
        lose_link(node, other);
      }
    }
  } else if (choice < 99) {
    toggle_isolation(node);
  } else if (cluster_.is_alive(node) && !changes_members_) {
    cut_log(node);
  }
}

/// Tells `node` that its link to `other` is down. Replicas that may quiesce rely on link events, so with such replicas
/// this usually reports the link as up again at once.
void RandomSchedule::lose_link(NodeId node, NodeId other) {
  cluster_.step(node, consensus::PeerDown{other, cluster_.incarnation_of(other)});
  if (may_quiesce_ && random_.uniform(4) != 0) {
    cluster_.step(node, consensus::PeerUp{other, cluster_.incarnation_of(other)});
  }
}

/// Discards the start of the log. Half of the time it removes only entries that every member has. Otherwise it removes
/// up to a random committed entry, so that some nodes need a snapshot. Not used in schedules that change members.
void RandomSchedule::cut_log(NodeId node) {
  const consensus::CoreStatus status = cluster_.core(node).status();
  const LogIndex keep =
      random_.uniform(2) == 0 ? status.min_match : LogIndex(1 + random_.uniform(status.commit.value() + 1));
  const auto entry = cluster_.written(node).log.find(std::min(keep, status.commit));
  if (entry != cluster_.written(node).log.end()) {
    cluster_.step(node, consensus::SnapshotTaken{entry->second.id, {}});
  }
}

bool RandomSchedule::is_healthy() const {
  const consensus::CoreStatus first = cluster_.core(NodeId(1)).status();
  const bool awaits_commit = first.commit != first.last || first.commit.is_none();
  if (first.leader.is_none() || awaits_commit || first.membership != everybody()) {
    return false;
  }
  for (const NodeId node : cluster_.node_ids()) {
    const consensus::CoreStatus status = cluster_.core(node).status();
    const bool has_other_log = status.commit != first.commit || status.last != first.last;
    if (status.loss.kind != consensus::Loss::Kind::none || status.leader != first.leader || has_other_log) {
      return false;
    }
  }
  return true;
}

}  // namespace quorate::scenarios
