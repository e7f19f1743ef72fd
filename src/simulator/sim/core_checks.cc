#include "simulator/sim/core_checks.h"

#include <utility>
#include <variant>

#include "group/range_groups.h"
#include "simulator/sim/check_quorum.h"
#include "simulator/world/invariants/core_invariants.h"

namespace quorate::sim {
namespace {

constexpr int kPollsPerElectionTimeout = 12;

}  // namespace

CoreChecks::CoreChecks(Cluster& cluster)
    : cluster_(cluster),
      of_permanent_groups_(core_invariants(cluster.settings().factory, cluster.settings().core, logs_, memberships_)),
      of_ranges_(range_invariants(cluster.settings().factory, logs_)) {
  const NodeSettings& settings = cluster.settings();
  if (settings.factory.keeps_log() && settings.factory.commits_by_quorum && settings.core.check_quorum) {
    of_permanent_groups_.push_back(std::make_unique<CheckQuorum>(cluster));
  }
  cluster.result().invariants.insert("I-24");
  for (const auto& invariant : of_permanent_groups_) {
    cluster.result().invariants.insert(invariant->id());
  }
  cluster.schedule(Duration(), Callback<>::to<&CoreChecks::poll>(this));
}

void CoreChecks::end(CoreObserver* successor) {
  has_ended_ = true;
  of_permanent_groups_.clear();
  of_ranges_.clear();
  observers_.assign(successor == nullptr ? 0 : 1, successor);
}

const CoreChecks::Invariants& CoreChecks::invariants_of(GroupId group) const {
  return group::is_range(group) ? of_ranges_ : of_permanent_groups_;
}

template <class Inspect>
void CoreChecks::check(GroupId group, const Inspect& inspect) {
  for (const auto& invariant : invariants_of(group)) {
    if (const std::string wrong = inspect(*invariant); !wrong.empty()) {
      cluster_.fail(std::string(invariant->id()) + ": " + wrong);
    }
  }
}

void CoreChecks::on_process_ended(NodeId member) {
  if (cluster_.is_verbose()) {
    cluster_.narrator->on_process_ended(member);
  }
  for (const auto& invariant : of_permanent_groups_) {
    invariant->on_ended({member.value()});
  }
  for (const auto& invariant : of_ranges_) {
    invariant->on_ended({member.value()});
  }
}

void CoreChecks::on_core_start(const ReplicaId& replica, const consensus::CoreConfig& config,
                               const consensus::PersistedState& state) {
  if (cluster_.is_verbose()) {
    cluster_.narrator->on_core_start(replica, config, state);
  }
  logs_.start(replica, state);
  if (group::is_range(replica.group)) {
    // A range's replica can start again within one process, and then numbers its writes from the beginning.
    for (const auto& invariant : of_ranges_) {
      invariant->on_durable(replica, WriteSeq());
    }
  } else {
    for (const auto& invariant : of_permanent_groups_) {  // a placed group can return to a process that it has left
      invariant->on_ended({replica.node, replica.group});
    }
    memberships_.start(replica, state, config.initial_membership);
  }
  for (CoreObserver* observer : observers_) {
    observer->on_core_start(replica, config, state);
  }
}

void CoreChecks::on_core_receive(const ReplicaId& replica, const consensus::Receive& receive) {
  if (cluster_.is_verbose()) {
    cluster_.narrator->on_core_receive(replica, receive);
  }
  for (const auto& invariant : invariants_of(replica.group)) {
    invariant->on_receive(replica, receive.from);
  }
}

void CoreChecks::on_core_effect(const ReplicaId& replica, const consensus::Effect& effect,
                                const consensus::Core& core) {
  if (cluster_.is_verbose()) {
    cluster_.narrator->on_core_effect(replica, effect, core);
  }
  check(replica.group, [&](Invariant& invariant) { return invariant.on_effect(replica, effect, core); });
  const auto* role = std::get_if<consensus::RoleChanged>(&effect);
  if (role != nullptr) {
    on_role(replica, *role);
  }
  const bool is_range = group::is_range(replica.group);
  if (is_range && (role != nullptr || std::holds_alternative<consensus::Commit>(effect))) {
    // There are too many ranges to poll, so their status is checked when it changes.
    const consensus::CoreStatus status = core.status();
    check(replica.group, [&](Invariant& one) { return one.on_status(replica.node, replica.group, status, {}); });
  }
  if (const auto* persist = std::get_if<consensus::Persist>(&effect)) {
    logs_.write(replica, *persist);
    if (!is_range) {
      memberships_.write(replica, *persist);
    }
  }
  for (CoreObserver* observer : observers_) {
    observer->on_core_effect(replica, effect, core);
  }
}

void CoreChecks::on_role(const ReplicaId& replica, const consensus::RoleChanged& change) {
  RunResult& result = cluster_.result();
  if (change.from != change.to) {
    result.role_changes.insert({change.from, change.to, change.reason});
  }
  result.leader_changes += change.to == consensus::Role::leader ? 1 : 0;
  check(replica.group, [&](Invariant& invariant) { return invariant.on_role(replica.node, replica.group, change); });
}

void CoreChecks::on_core_chosen(const ReplicaId& replica, const consensus::Chosen& chosen,
                                const consensus::Core& core) {
  if (cluster_.is_verbose()) {
    cluster_.narrator->on_core_chosen(replica, chosen, core);
  }
  check(replica.group, [&](Invariant& invariant) { return invariant.on_chosen(replica, chosen, core); });
  for (CoreObserver* observer : observers_) {
    observer->on_core_chosen(replica, chosen, core);
  }
}

void CoreChecks::on_core_durable(const ReplicaId& replica, WriteSeq write_seq) {
  if (cluster_.is_verbose()) {
    cluster_.narrator->on_core_durable(replica, write_seq);
  }
  logs_.confirm(replica, write_seq);
  for (const auto& invariant : invariants_of(replica.group)) {
    invariant->on_durable(replica, write_seq);
  }
  for (CoreObserver* observer : observers_) {
    observer->on_core_durable(replica, write_seq);
  }
}

/// Checks the status of every replica, and then the progress that the leaders have recorded.
void CoreChecks::poll(std::uint64_t) {
  if (has_ended_) {
    return;
  }
  cluster_.schedule(cluster_.election_timeout() / kPollsPerElectionTimeout, Callback<>::to<&CoreChecks::poll>(this));
  check_impostors();
  const bool has_log = cluster_.settings().factory.keeps_log();
  std::vector<std::pair<ReplicaId, group::Replica*>> leaders;
  for (Server* member : cluster_.servers(
           [](const Server& one) { return one.is_member() && !one.has_stopped && one.has_checked_cores; })) {
    note_directory(*member);
    for (const GroupId group : permanent_groups(*member)) {
      const consensus::CoreStatus status = member->host().status(group);
      const LogIndex applied = has_log ? member->host().replica(group).applied() : LogIndex();
      check(group, [&](Invariant& one) { return one.on_status(member->id().value(), group, status, applied); });
      if (has_log && status.role == consensus::Role::leader) {
        leaders.emplace_back(ReplicaId{member->id().value(), group}, &member->host().replica(group));
      }
    }
  }
  for (const auto& leader : leaders) {
    const std::vector<consensus::MemberProgress> progress = leader.second->progress();
    check(leader.first.group, [&](Invariant& invariant) { return invariant.on_progress(leader.first, progress); });
  }
}

/// An empty server of a zoo.cfg that reaches nobody founds the cluster again, under its former id.
void CoreChecks::note_directory(Server& member) {
  const std::uint64_t id = member.directory().data_dir_id;
  if (std::exchange(data_dir_ids_.try_emplace(member.id(), id).first->second, id) != id) {
    for (const auto& invariant : of_permanent_groups_) {
      invariant->on_disk_replaced(member.id().value());
    }
  }
}

void CoreChecks::check_impostors() {
  for (const Server* impostor : cluster_.servers(&Server::has_impostor)) {
    for (const Server* member : cluster_.servers([&](const Server& one) { return one.is_linked_to(*impostor); })) {
      cluster_.fail_always("I-24: " + member->name() + " accepts an impostor of " + impostor->name() +
                           ", which has lost the data of that node");
    }
  }
}

}  // namespace quorate::sim
