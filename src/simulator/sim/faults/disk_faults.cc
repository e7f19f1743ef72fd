#include "simulator/sim/faults/disk_faults.h"

#include <algorithm>
#include <vector>

#include "group/range_groups.h"
#include "simulator/sim/faults/logged_payloads.h"
#include "simulator/world/invariants/weighted_quorum.h"

namespace quorate::sim {
namespace {

bool is_intact(const Server& server) {
  return server.is_member() && !server.has_stopped && server.host().groups_in_repair() == 0 &&
         server.host().absent_groups().empty();
}

bool is_settled(const Server& member) {
  return std::ranges::none_of(member.host().groups(), [&member](GroupId group) {
    const consensus::CoreStatus status = member.host().status(group);
    return status.uncertain_tail || (status.is_changing_members && !group::is_range(group));
  });
}

/// True if `member` is a voter, and the other voters alone cannot elect a leader or cannot commit.
bool is_needed(NodeId member, const consensus::Membership& membership, const quorum::PhaseSizes& sizes) {
  const auto is_needed_among = [&](const std::vector<NodeId>& voters) {
    if (!std::ranges::binary_search(voters, member)) {
      return false;
    }
    return membership.weights.empty()
               ? voters.size() <= sizes.larger_of(voters.size())
               : !is_quorum_by_weight(voters, membership, [member](NodeId other) { return other != member; });
  };
  return is_needed_among(membership.voters) || is_needed_among(membership.outgoing_voters);
}

}  // namespace

DiskFaults::DiskState DiskFaults::state_of(const Server& server) const {
  const auto found = disks_.find(server.number());
  return found == disks_.end() ? DiskState() : found->second;
}

// ---- failed writes --------------------------------------------------------------------------------------

void DiskFaults::fail_writes(Server& server, ErrorCode error) {
  if (error == ErrorCode::no_space) {
    server.disk().leave_no_space();
  } else {
    server.disk().behaviour.fail_writes_per_million = 1'000'000;
  }
  disks_[server.number()].error = error;
  disks_[server.number()].failed_incarnation = server.process().incarnation;
}

bool DiskFaults::has_failed_writes(const Server& server) const {
  return server.runs(state_of(server).failed_incarnation);
}

bool DiskFaults::explains_error(const Server& server, ErrorCode error) const {
  return (has_failed_writes(server) && state_of(server).error == error) ||
         (error == ErrorCode::corrupt && has_damaged_log(server));
}

std::size_t DiskFaults::healthy_count() const {
  return static_cast<std::size_t>(std::ranges::count_if(
      cluster_.servers(&Server::is_running), [](Server* server) { return server->disk().accepts_writes(); }));
}

// ---- damage ---------------------------------------------------------------------------------------------

bool DiskFaults::start_damaged(Server& server) {
  const bool is_end_unreadable = server.disk().is_last_log_write_unreadable();
  if (!cluster_.try_to_start(server)) {
    return false;
  }
  if (server.is_member() &&
      (server.disk().is_dead() || (is_end_unreadable && server.host().recovery().damage.empty()))) {
    cluster_.fail_always("a swallowed read error: " + server.name() +
                         " cannot read the end of its log, and ignores that");
  }
  return true;
}

void DiskFaults::on_started(Server& server) {
  DiskState& disk = disks_[server.number()];
  disk.has_damaged_log = false;  // from now on the replicas themselves report any lost data
  const auto has_loss = [&server](GroupId group) {
    return server.host().status(group).loss.kind != consensus::Loss::Kind::none;
  };
  const bool must_be_intact = !disk.was_damaged && !server.may_have_tombstones && server.is_member();
  if (must_be_intact && std::ranges::any_of(permanent_groups(server), has_loss)) {
    cluster_.fail_always("a node that does not start: " + server.name() +
                         ": data that was durable is lost, although no fault caused this");
  }
}

void DiskFaults::update_repair_state() {
  for (auto& [host, disk] : disks_) {
    if (Server& server = cluster_.server(host); server.is_in_repair && !disk.has_damaged_log && is_intact(server)) {
      server.is_in_repair = false;
      server.directory().records_quarantined = false;
    }
  }
}

bool DiskFaults::all_repaired() const {
  return std::ranges::none_of(disks_, [this](const auto& disk) { return cluster_.server(disk.first).is_in_repair; });
}

/// Even if all servers run on healthy, repaired disks, this is false while:
/// - a replica may have lost its log's tail in a power loss, because it does not vote, just like a damaged one;
/// - a membership is changing, because it is unknown which servers must stay intact;
/// - a server is paused, because it may hold a membership change request that no other server knows of.
bool DiskFaults::all_healthy() const {
  const auto is_healthy = [this](Server* server) {
    return is_intact(*server) && server->disk().accepts_writes() && !cluster_.is_paused(*server) && is_settled(*server);
  };
  return all_repaired() && std::ranges::all_of(cluster_.servers(), is_healthy) &&
         std::ranges::all_of(cluster_.observers, &ClusterObserver::has_spare_replicas);
}

bool DiskFaults::may_damage(const Server& server) const {
  const auto needs_it = [&](const Server* observer) {
    return std::ranges::any_of(permanent_groups(*observer), [&](GroupId group) {
      return is_needed(server.id(), observer->host().status(group).membership, cluster_.settings().core.quorum_sizes);
    });
  };
  return all_healthy() && std::ranges::none_of(cluster_.servers(), needs_it);
}

void DiskFaults::note_damage(Server& server, bool is_in_log) {
  DiskState& disk = disks_[server.number()];
  disk.has_damaged_log = is_in_log;
  disk.was_damaged = server.is_in_repair = true;
}

bool DiskFaults::damage_log(Server& server, Disk::Corruption how, std::uint64_t place) {
  if (!server.disk().corrupt(how, place)) {
    return false;
  }
  note_damage(server, true);
  return true;
}

bool DiskFaults::scatter_damage(GroupId group, std::size_t first) {
  const std::vector<Server*> servers = cluster_.servers();
  std::vector<std::map<LogIndex, LoggedPayload>> logs;
  for (Server* server : servers) {
    logs.push_back(logged_payloads(server->disk(), group));
  }
  std::size_t next = first;
  bool is_batch_lost = false;  // at most one server may lose its last batch, or two could lose the same entry
  for (auto entry = logs.front().rbegin(); entry != logs.front().rend() && next < first + servers.size(); ++entry) {
    const bool all_have_it = std::ranges::all_of(logs, [&entry](const auto& log) {
      const auto found = log.find(entry->first);
      return found != log.end() && found->second.term == entry->second.term;
    });
    const std::size_t victim = next % servers.size();
    const auto here = logs[victim].find(entry->first);
    // Damage only commands, not configuration entries: a replica that has applied a configuration entry and cannot read
    // it restarts empty (damaged-logs.md).
    const bool is_command = all_have_it && here->second.kind == consensus::EntryKind::command && here->second.size > 0;
    const auto is_lost_anyway = [&] { return is_batch_lost && here->second.is_in_last_batch; };
    if (is_command && !is_lost_anyway() &&
        servers[victim]->disk().flip_bit_at(here->second.path, here->second.offset)) {
      is_batch_lost |= here->second.is_in_last_batch;
      note_damage(*servers[victim], true);
      ++next;
    }
  }
  return next > first;
}

void DiskFaults::damage_records(Server& server) {
  server.lose_records();
  note_damage(server, false);
  cluster_.trace({"sim.records_lost", server.id().value()});
}

}  // namespace quorate::sim
