#include "testing/runs/run_base.h"

#include <utility>

#include "testing/sim/invariants/all.h"

namespace quorate::sim {
namespace {

constexpr Duration kCheckInterval = std::chrono::milliseconds(4);
constexpr Duration kCheckIntervalHealed = std::chrono::milliseconds(10);
constexpr std::uint64_t kEventsAtOnce = 100'000;
constexpr Duration kPauseAfterRefusal = std::chrono::milliseconds(5);

Random random_of(const RunSettings& settings) {
  Random random(settings.seed);
  return settings.variant == 0 ? random : random.split("variant " + std::to_string(settings.variant));
}

}  // namespace

RunBase::RunBase(const RunSettings& settings)
    : settings_(settings),
      random_(random_of(settings)),
      memberships_(all_voters(settings_.nodes)),
      cluster_(settings_.nodes, random_.split("cluster"), *this, *this),
      faults_(cluster_, random_.split("faults"), settings_.faults, *this) {
  if (settings_.scenario != nullptr) {
    timeline_.emplace(*settings_.scenario, settings_.nodes.node_count, settings_.nodes.group_count);
  }
  invariants_ = invariants_of(settings_.nodes.factory, settings_.nodes.core, {cluster_, logs_, memberships_});
  if (settings_.nodes.factory.keeps_log()) {
    auto safety = std::make_unique<StateMachineSafety>(histories_);
    state_machine_safety_ = safety.get();
    invariants_.push_back(std::move(safety));
  }
}

void RunBase::on_replaced(std::uint32_t node, GroupId group, std::int64_t revision) {
  log_event("n" + std::to_string(node) + " group " + std::to_string(group.value()) +
            ": a snapshot brought it to revision " + std::to_string(revision));
  check(*state_machine_safety_, state_machine_safety_->on_replaced(node, group, revision));
}

void RunBase::on_role(std::uint32_t node, GroupId group, const consensus::RoleChanged& change) {
  if (change.from != change.to) {
    result_.role_changes.insert({change.from, change.to, change.reason});
  }
  if (change.to == consensus::Role::leader) {
    ++result_.leader_changes;
    leaders_[group] = node;
  }
  for (const auto& invariant : invariants_) {
    check(*invariant, invariant->on_role(node, group, change));
  }
}

void RunBase::on_core_start(const ReplicaId& replica, const consensus::PersistedState& state) {
  if (timeline_) {
    timeline_->on_core_start(replica, state);
  }
  logs_.start(replica, state);
  memberships_.start(replica, state);
}

void RunBase::on_core_receive(const ReplicaId& replica, const consensus::Receive& receive) {
  if (timeline_) {
    timeline_->on_core_receive(replica, receive);
  }
  for (const auto& invariant : invariants_) {
    invariant->on_receive(replica, receive.from);
  }
}

void RunBase::on_core_effect(const ReplicaId& replica, const consensus::Effect& effect, const consensus::Core& core) {
  if (timeline_) {
    timeline_->on_core_effect(replica, effect);
  }
  for (const auto& invariant : invariants_) {
    check(*invariant, invariant->on_effect(replica, effect, core));
  }
  if (const auto* persist = std::get_if<consensus::Persist>(&effect)) {
    logs_.write(replica, *persist);
    memberships_.write(replica, *persist);
  }
}

void RunBase::on_core_chosen(const ReplicaId& replica, const consensus::Chosen& chosen, const consensus::Core& core) {
  if (timeline_) {
    timeline_->on_core_chosen(replica, chosen);
  }
  for (const auto& invariant : invariants_) {
    check(*invariant, invariant->on_chosen(replica, chosen, core));
  }
}

void RunBase::on_core_durable(const ReplicaId& replica, WriteSeq write_seq) {
  if (timeline_) {
    timeline_->on_core_durable(replica, write_seq);
  }
  logs_.confirm(replica, write_seq);
  for (const auto& invariant : invariants_) {
    invariant->on_durable(replica, write_seq);
  }
}

void RunBase::on_node_stopped(std::uint32_t node, const Error& reason) {
  if (!faults_.on_node_stopped(node, reason)) {
    fail_run("n" + std::to_string(node) + " stopped itself: " + reason.text, "a node that stops itself");
  }
}

void RunBase::on_start_failed(std::uint32_t node, const Error& reason) {
  fail_run("n" + std::to_string(node) + " does not start again: " + reason.text, "a node that does not start");
}

void RunBase::on_fault(Fault fault, std::uint32_t node) {
  if (timeline_) {
    timeline_->on_fault(fault, node);
  }
  const bool all = fault == Fault::crash_all || fault == Fault::power_loss_all || fault == Fault::scattered_damage;
  const std::uint64_t incarnations = all ? cluster_.alive_count() : 1;
  if (fault == Fault::crash || fault == Fault::crash_all || fault == Fault::crash_loop || damages(fault)) {
    result_.crashes += incarnations;
  } else if (fault == Fault::power_loss || fault == Fault::power_loss_all) {
    result_.power_losses += incarnations;
  }
}

void RunBase::on_fault_event(const FaultEvent& event) {
  if (settings_.on_fault) {
    settings_.on_fault(event);
  }
}

void RunBase::on_backup(Result<Backup> backup) {
  if (!backup) {
    fail_run("no backup can be taken: " + backup.error().text, "a backup");
    return;
  }
  log_event("a backup of group " + std::to_string(backup->group.value()) + " is complete");
  backup_ = std::move(*backup);
}

std::uint32_t RunBase::current_leader() const {
  for (const auto& [group, node] : leaders_) {
    return node;
  }
  return 0;
}

void RunBase::log_event(const std::string& what) {
  if (timeline_) {
    timeline_->say(what);
  }
}

void RunBase::fail_run(std::string violation, std::string_view checker) {
  if (result_.violation.empty()) {
    log_event("VIOLATION " + violation);
    result_.checker = checker.empty() ? violation.substr(0, violation.find(':')) : checker;
    result_.violation = std::move(violation);
  }
}

void RunBase::check(const Invariant& invariant, const std::string& wrong) {
  if (!wrong.empty()) {
    fail_run(std::string(invariant.id()) + ": " + wrong);
  }
}

template <class Visit>
void RunBase::for_each_replica(const Visit& visit) {
  for (std::uint32_t node = 1; node <= cluster_.node_count(); ++node) {
    for (std::uint32_t group = 1; cluster_.node(node).is_alive() && group <= settings_.nodes.group_count; ++group) {
      visit(ReplicaId{node, GroupId(group)}, cluster_.node(node).host());
    }
  }
}

/// Checks every replica, then the progress that the leaders have recorded.
void RunBase::check_replicas(std::uint64_t) {
  const bool has_log = settings_.nodes.factory.keeps_log();
  for_each_replica([this, has_log](const ReplicaId& name, group::Host& host) {
    const consensus::CoreStatus status = host.status(name.group);
    const LogIndex applied = has_log ? host.replica(name.group).applied() : LogIndex();
    for (const auto& invariant : invariants_) {
      check(*invariant, invariant->on_status(name.node, name.group, status, applied));
    }
  });
  for_each_replica([this, has_log](const ReplicaId& name, group::Host& host) {
    const auto members = has_log ? host.replica(name.group).progress() : std::vector<consensus::MemberProgress>();
    if (!members.empty()) {
      for (const auto& invariant : invariants_) {
        check(*invariant, invariant->on_progress(name, members));
      }
    }
  });
  const Duration interval = healed_ ? kCheckIntervalHealed : kCheckInterval;
  cluster_.queue().schedule(cluster_.now() + interval, Owner{}, Callback<>::to<&RunBase::check_replicas>(this));
}

bool RunBase::step(Instant until) {
  const Instant before = cluster_.now();
  if (timeline_) {
    timeline_->set_time(cluster_.next_at());
  }
  if (!cluster_.step(until)) {
    return false;
  }
  after_step();
  events_at_once_ = cluster_.now() == before ? events_at_once_ + 1 : 0;
  if (events_at_once_ > kEventsAtOnce) {
    fail_run("V-11: a hundred thousand events and no time has passed: a timer fires again and again without delay");
  }
  return true;
}

bool RunBase::run_until(Instant until) {
  while (result_.violation.empty() && step(until)) {
  }
  return result_.violation.empty();
}

bool RunBase::run_until(Instant until, const std::function<bool()>& done) {
  while (result_.violation.empty() && !done()) {
    if (!step(until)) {
      return done();
    }
  }
  return result_.violation.empty();
}

void RunBase::pause_before_retry() { run_until(cluster_.now() + kPauseAfterRefusal); }

void RunBase::on_events(std::uint32_t node, GroupId group, std::int64_t revision,
                        std::span<const etcd::store::Event> events) {
  if (timeline_) {
    timeline_->on_events({node, group}, revision, events);
  }
  check(*state_machine_safety_, state_machine_safety_->on_events(node, group, revision, events));
}

void RunBase::on_process_ended(std::uint32_t node) {
  if (timeline_) {
    timeline_->on_process_ended(node);
  }
  for (const auto& invariant : invariants_) {
    invariant->on_process_ended(node);
  }
  notify_clients_of_end(node);
}

// ---- phases ---------------------------------------------------------------------------------------------

void RunBase::start_nodes() {
  if (Status started = cluster_.start_all(); !started) {
    fail_run("start: " + started.error().text);
  }
}

void RunBase::schedule_replica_checks() {
  cluster_.queue().schedule(cluster_.now() + kCheckInterval, Owner{}, Callback<>::to<&RunBase::check_replicas>(this));
}

void RunBase::heal() {
  log_event("all faults are repaired; the liveness phase begins");
  faults_.heal();
  healed_ = true;
}

void RunBase::finalize_result() {
  if (timeline_) {
    timeline_->print_disks();
  }
  for (const auto& invariant : invariants_) {
    result_.invariants.insert(invariant->id());
  }
  result_.faults = faults_.counts();
  result_.events = cluster_.queue().happened();
  states_.add(cluster_.trace_hash());
  for_each_replica([this](const ReplicaId& name, group::Host& host) {
    const consensus::CoreStatus status = host.status(name.group);
    states_.add(static_cast<std::uint64_t>(status.role));
    states_.add(status.term);
    states_.add(status.leader);
    states_.add(status.last);
    states_.add(status.commit);
  });
  result_.trace_hash = states_.value();
}

}  // namespace quorate::sim
