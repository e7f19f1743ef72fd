#include "simulator/scenarios/cell_schedule.h"

#include <algorithm>

namespace quorate::scenarios {

using consensus::Loss;
using consensus::TimerKind;

CellSchedule::CellSchedule(const consensus::Protocol& protocol, std::uint64_t seed, bool records_text, Quorums quorums)
    : random_(seed),
      cluster_(protocol, records_text),
      count_(random_.uniform(3) == 0 ? 5 : 3),
      cells_(1 + random_.uniform(3)),
      quorum_sizes_(draw_quorum_sizes(quorums, count_, random_)) {
  Cluster::Options options;
  options.core.quorum_sizes = quorum_sizes_;
  options.manual_disk = true;
  for (std::uint64_t id = 1; id <= count_; ++id) {
    options.core.initial_membership.voters.emplace_back(id);
  }
  for (std::uint64_t id = 1; id <= count_; ++id) {
    cluster_.add_node(NodeId(id), options);
    restart(NodeId(id));
  }
}

void CellSchedule::run(int steps) {
  // Vary the fault rate between runs.
  const std::uint64_t fault_rarity = 1 + random_.uniform(4);
  for (int i = 0; i < steps && cluster_.violations().empty(); ++i) {
    const std::uint64_t choice = random_.uniform(100);
    act(choice >= 84 && random_.uniform(fault_rarity) != 0 ? choice % 84 : choice);
    // Move on to new cells even while some old ones are still undecided.
    if (cluster_.decided().size() >= first_cell_ + cells_ - 1 && random_.uniform(8) == 0) {
      ++first_cell_;
    }
  }
}

void CellSchedule::act(std::uint64_t choice) {
  const NodeId node = any_node();
  if (choice < 55) {
    if (!cluster_.network.empty()) {
      cluster_.deliver(random_.uniform(3) == 0 ? random_.uniform(cluster_.network.size()) : 0);  // mostly in order
    }
  } else if (choice < 72) {
    cluster_.persist(node, 1 + random_.uniform(2));
  } else if (choice < 78) {
    send_request();
  } else if (choice < 84) {
    for (const TimerKind kind : {TimerKind::retry, TimerKind::heartbeat, TimerKind::election}) {
      if (cluster_.is_armed(node, kind)) {
        cluster_.fire(node, kind);
      }
    }
  } else if (choice < 93) {
    change_network(choice);
  } else if (choice < 98) {
    end_or_begin_incarnation(node);
  } else if (choice < 99) {
    for (const NodeId each : cluster_.node_ids()) {  // all nodes lose power
      if (cluster_.is_alive(each)) {
        crash(each);
      }
    }
    for (const NodeId each : cluster_.node_ids()) {
      restart(each);
    }
  } else if (!cluster_.is_alive(node)) {
    restart(node);
  }
}

void CellSchedule::send_request() {
  const NodeId node = any_node();
  if (random_.uniform(3) == 0) {
    cluster_.read(node, any_cell());
    return;
  }
  std::vector<std::string> proposals;  // cells that are proposed together share one disk write
  for (std::uint64_t i = 0; i <= random_.uniform(2); ++i) {
    proposals.push_back(any_cell() + "=v" + std::to_string(++proposals_));
  }
  cluster_.propose(node, proposals);
}

void CellSchedule::change_network(std::uint64_t choice) {
  if (cluster_.network.empty() && choice < 91) {
    return;
  }
  if (choice < 88) {
    cluster_.network.erase(cluster_.network.begin() +
                           static_cast<std::ptrdiff_t>(random_.uniform(cluster_.network.size())));
  } else if (choice < 91) {
    if (cluster_.network.size() < 200) {
      cluster_.network.push_back(cluster_.network[random_.uniform(cluster_.network.size())]);
    }
  } else if (!cluster_.cut_links.empty()) {
    cluster_.cut_links.clear();
  } else {
    // Cuts off one node, or one direction of one connection.
    const NodeId node = any_node();
    const bool whole = random_.uniform(2) == 0;
    for (const NodeId other : cluster_.node_ids()) {
      if (whole || other == any_node()) {
        cluster_.cut_links.insert({node, other});
      }
      if (whole) {
        cluster_.cut_links.insert({other, node});
      }
    }
  }
}

void CellSchedule::crash(NodeId node) {
  if (!is_unsure(node)) {
    uncertain_.erase(node);
  }
  cluster_.crash(node, random_.uniform(3));
}

void CellSchedule::end_or_begin_incarnation(NodeId node) {
  if (!cluster_.is_alive(node)) {
    restart(node);
    return;
  }
  crash(node);
  if (random_.uniform(4) == 0) {
    damage(node);
  }
}

/// True if the node's disk may have lost data that it once had.
bool CellSchedule::is_unsure(NodeId node) const {
  const bool is_settled = cluster_.is_alive(node) && !cluster_.core(node).status().uncertain_tail;
  return cluster_.loss_of(node).kind != Loss::Kind::none || (uncertain_.contains(node) && !is_settled);
}

/// Damages the node's durable data, but only if all other disks are intact, so that the cluster can recover (F-D6).
void CellSchedule::damage(NodeId node) {
  if (quorum_sizes_.larger_of(count_) >= count_) {
    return;
  }
  for (const NodeId each : cluster_.node_ids()) {
    if (each != node && is_unsure(each)) {
      return;
    }
  }
  cluster_.damage_cells(node, random_.uniform(2) == 0 ? std::string() : any_cell());
}

void CellSchedule::restart(NodeId node) {
  if (cluster_.is_alive(node)) {
    return;
  }
  // Sometimes start the replica with a false report that the end of its log may be lost. Skip this fault while any node
  // has really lost data.
  const bool is_anybody_damaged = std::ranges::any_of(
      cluster_.node_ids(), [this](NodeId each) { return cluster_.loss_of(each).kind != Loss::Kind::none; });
  if (!is_anybody_damaged && random_.uniform(12) == 0) {
    uncertain_.insert(node);
  }
  cluster_.start(node, uncertain_.contains(node));
  for (const NodeId other : cluster_.node_ids()) {
    if (other != node && cluster_.is_alive(other)) {
      cluster_.step(other, consensus::PeerUp{node, cluster_.incarnation_of(node)});
      cluster_.step(node, consensus::PeerUp{other, cluster_.incarnation_of(other)});
    }
  }
}

std::string CellSchedule::heal() {
  cluster_.cut_links.clear();
  for (const NodeId node : cluster_.node_ids()) {
    restart(node);
  }
  constexpr int kRounds = 40;
  for (int round = 0; round < kRounds && cluster_.violations().empty(); ++round) {
    cluster_.settle();
    if (round > 0 && is_healthy()) {
      return {};
    }
    // Only one node's timers fire in each round, so that no two nodes compete.
    const NodeId node(1 + static_cast<std::uint64_t>(round) % count_);
    for (const TimerKind kind : {TimerKind::heartbeat, TimerKind::retry, TimerKind::election, TimerKind::election}) {
      if (cluster_.is_armed(node, kind)) {
        cluster_.fire(node, kind);
        cluster_.settle();
      }
    }
    for (std::uint64_t cell = 1; cell < first_cell_ + cells_; ++cell) {
      cluster_.propose(node, {"k" + std::to_string(cell) + "=healed" + std::to_string(round)});
    }
  }
  std::string text = "not healed:";
  for (const NodeId node : cluster_.node_ids()) {
    text += "\n" + cluster_.format_status(node);
  }
  return cluster_.violations().empty() ? text : std::string();
}

bool CellSchedule::is_healthy() const {
  return std::ranges::all_of(cluster_.node_ids(), [this](NodeId node) {
    const consensus::CoreStatus status = cluster_.core(node).status();
    if (status.loss.kind != Loss::Kind::none || status.uncertain_tail || cluster_.is_armed(node, TimerKind::election)) {
      return false;
    }
    return cluster_.known(node).size() >= first_cell_ + cells_ - 1 && cluster_.known(node) == cluster_.decided();
  });
}

}  // namespace quorate::scenarios
