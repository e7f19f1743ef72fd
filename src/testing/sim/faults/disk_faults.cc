#include "testing/sim/faults/disk_faults.h"

#include <algorithm>
#include <map>

#include "testing/sim/logged_payloads.h"
#include "testing/world/invariants/weighted_quorum.h"

namespace quorate::sim {

void DiskFaults::fail_writes(std::uint32_t node) {
  cluster_.node(node).disk().behaviour.fail_writes_per_million = 1'000'000;
  disks_[node - 1].is_failing = true;
  disks_[node - 1].refused_with = ErrorCode::io;
}

void DiskFaults::leave_no_space(std::uint32_t node) {
  cluster_.node(node).disk().leave_no_space();
  disks_[node - 1].is_failing = true;
  disks_[node - 1].refused_with = ErrorCode::no_space;
}

void DiskFaults::heal(std::uint32_t node) {
  DiskBehaviour& behaviour = cluster_.node(node).disk().behaviour;
  behaviour.fail_writes_per_million = 0;
  behaviour.capacity_bytes = DiskBehaviour{}.capacity_bytes;
  disks_[node - 1].is_failing = false;
}

void DiskFaults::on_started(std::uint32_t node) {
  disks_[node - 1].refused_with.reset();
  disks_[node - 1].is_corrupted = false;  // from now on the replicas themselves report any lost data
}

bool DiskFaults::lost_without_fault(std::uint32_t node) const {
  return !disks_[node - 1].was_damaged && cluster_.node(node).host().groups_in_repair() > 0;
}

std::uint32_t DiskFaults::healthy_count() const {
  std::uint32_t count = 0;
  for (std::uint32_t node = 1; node <= cluster_.node_count(); ++node) {
    count += cluster_.node(node).is_alive() && !disks_[node - 1].is_failing ? 1 : 0;
  }
  return count;
}

bool DiskFaults::all_nodes(const std::function<bool(group::Host&)>& are) const {
  for (std::uint32_t node = 1; node <= cluster_.node_count(); ++node) {
    if (cluster_.node(node).is_alive() && !are(cluster_.node(node).host())) {
      return false;
    }
  }
  return true;
}

void DiskFaults::update_repair_state() {
  for (std::uint32_t node = 1; node <= cluster_.node_count(); ++node) {
    if (cluster_.node(node).is_alive() && !disks_[node - 1].is_corrupted &&
        cluster_.node(node).host().groups_in_repair() == 0) {
      disks_[node - 1].is_in_repair = false;
      cluster_.node(node).remove_quarantined_records();
    }
  }
}

bool DiskFaults::all_repaired() const {
  return std::ranges::none_of(disks_, &DiskHealth::is_in_repair) &&
         all_nodes([](const group::Host& host) { return host.groups_in_repair() == 0; });
}

/// True if all nodes run on healthy, repaired disks. Even then, it is false while:
/// - a replica may have lost its log's tail in a power loss, because it does not vote, just like a damaged one;
/// - the membership is changing, because it is unknown which nodes must stay intact;
/// - a node is paused, because it may hold a membership change request that no other node knows of.
bool DiskFaults::all_healthy() const {
  for (std::uint32_t node = 1; node <= cluster_.node_count(); ++node) {
    if (cluster_.wakes_at(node) > cluster_.now()) {
      return false;
    }
  }
  return healthy_count() == cluster_.node_count() && all_repaired() &&
         all_nodes([this](group::Host& host) { return are_settled(host); });
}

bool DiskFaults::may_damage(std::uint32_t node) const {
  if (!all_healthy()) {
    return false;
  }
  for (std::uint32_t observer = 1; observer <= cluster_.node_count(); ++observer) {
    for (std::uint64_t group = 1; group <= cluster_.group_count(); ++group) {
      const consensus::CoreStatus status = cluster_.node(observer).host().status(GroupId(group));
      if (is_needed(node, status.membership)) {
        return false;
      }
    }
  }
  return true;
}

bool DiskFaults::are_settled(group::Host& host) const {
  for (std::uint64_t group = 1; group <= cluster_.group_count(); ++group) {
    const consensus::CoreStatus status = host.status(GroupId(group));
    if (status.uncertain_tail || status.is_changing_members) {
      return false;
    }
  }
  return true;
}

/// True if `node` is a voter, and the other voters alone cannot elect a leader or cannot commit.
bool DiskFaults::is_needed(std::uint32_t node, const consensus::Membership& membership) const {
  const auto is_needed_among = [&](const std::vector<NodeId>& voters) {
    if (!std::ranges::binary_search(voters, NodeId(node))) {
      return false;
    }
    return membership.weights.empty()
               ? voters.size() <= cluster_.quorum_sizes().larger_of(voters.size())
               : !is_quorum_by_weight(voters, membership, [node](NodeId other) { return other != NodeId(node); });
  };
  return is_needed_among(membership.voters) || is_needed_among(membership.outgoing_voters);
}

void DiskFaults::note_damage(std::uint32_t node) {
  disks_[node - 1].was_damaged = true;
  disks_[node - 1].is_in_repair = true;
}

bool DiskFaults::damage_log(std::uint32_t node, Disk::Corruption how, std::uint64_t place) {
  if (!cluster_.node(node).disk().corrupt(how, place)) {
    return false;
  }
  disks_[node - 1].is_corrupted = true;
  note_damage(node);
  return true;
}

bool DiskFaults::scatter_damage(GroupId group, std::uint32_t first) {
  std::vector<std::map<LogIndex, LoggedPayload>> logs;
  for (std::uint32_t node = 1; node <= cluster_.node_count(); ++node) {
    logs.push_back(logged_payloads(cluster_.node(node).disk(), group));
  }
  std::uint32_t next = first;
  bool any = false;
  bool is_batch_lost = false;  // at most one node may lose its last batch, or two could lose the same entry
  for (auto entry = logs.front().rbegin(); entry != logs.front().rend() && next < first + cluster_.node_count();
       ++entry) {
    const bool all_have_it = std::ranges::all_of(logs, [&entry](const auto& log) {
      const auto found = log.find(entry->first);
      return found != log.end() && found->second.term == entry->second.term;
    });
    const std::uint32_t node = next % cluster_.node_count() + 1;
    const auto here = logs[node - 1].find(entry->first);
    // Damage only commands, not configuration entries: a replica that has applied a configuration entry and cannot read
    // it restarts empty (damaged-logs.md).
    const bool is_command = all_have_it && here->second.kind == consensus::EntryKind::command && here->second.size > 0;
    if (is_command && !(is_batch_lost && here->second.is_in_last_batch) &&
        cluster_.node(node).disk().flip_bit_at(here->second.path, here->second.offset)) {
      is_batch_lost |= here->second.is_in_last_batch;
      disks_[node - 1].is_corrupted = true;
      note_damage(node);
      any = true;
      ++next;
    }
  }
  return any;
}

void DiskFaults::damage_records(std::uint32_t node) {
  cluster_.node(node).quarantine_records();
  note_damage(node);
}

bool DiskFaults::restore_log(std::uint32_t node) {
  if (!disks_[node - 1].is_corrupted) {
    return false;
  }
  cluster_.node(node).disk().undo_corruption();
  disks_[node - 1].is_corrupted = false;
  return true;
}

}  // namespace quorate::sim
