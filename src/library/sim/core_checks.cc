#include "library/sim/core_checks.h"

#include <utility>
#include <variant>

#include "library/sim/plan.h"
#include "node/member_group.h"
#include "testing/world/invariants/core_invariants.h"

namespace quorate::library::simulated {

CoreChecks::CoreChecks(sim::DataCenter& center, const consensus::CoreFactory& protocol)
    : center_(center), protocol_(protocol), invariants_(sim::core_invariants(protocol, {}, logs_, memberships_)) {
  for (const auto& invariant : invariants_) {
    center_.result().invariants.insert(invariant->id());
  }
}

consensus::CoreFactory CoreChecks::cores_for(std::uint32_t server) {
  consensus::CoreFactory cores = protocol_;
  cores.make = [this, server, made = std::make_shared<int>(0)](const consensus::CoreConfig& config,
                                                               consensus::PersistedState state) {
    const GroupId group = ++*made == 1 ? node::MemberGroup::kGroup : group_of(kGroup);
    first_members_ = config.initial_membership;
    return sim::with_observer(protocol_, {server, group}, *this).make(config, std::move(state));
  };
  return cores;
}

void CoreChecks::on_process_ended(std::uint32_t server) {
  for (const auto& invariant : invariants_) {
    invariant->on_process_ended(server);
  }
}

void CoreChecks::on_core_start(const sim::ReplicaId& replica, const consensus::PersistedState& state) {
  logs_.start(replica, state);
  memberships_.start(replica, state, first_members_);
}

void CoreChecks::on_core_receive(const sim::ReplicaId& replica, const consensus::Receive& receive) {
  for (const auto& invariant : invariants_) {
    invariant->on_receive(replica, receive.from);
  }
}

void CoreChecks::on_core_effect(const sim::ReplicaId& replica, const consensus::Effect& effect,
                                const consensus::Core& core) {
  const auto* role = std::get_if<consensus::RoleChanged>(&effect);
  const bool is_elected = role != nullptr && role->to == consensus::Role::leader;
  center_.result().leader_changes += is_elected ? 1 : 0;
  if (role != nullptr && center_.is_verbose()) {
    center_.log_event("n" + std::to_string(replica.node) + " is " + std::string(consensus::name_of(role->to)) + " of " +
                      (replica.group == group_of(kGroup) ? "the group" : "the members") + " in term " +
                      std::to_string(role->term.value()) + ": " + std::string(role->reason));
  }
  for (const auto& invariant : invariants_) {
    check(*invariant, invariant->on_effect(replica, effect, core));
    if (role != nullptr) {
      check(*invariant, invariant->on_role(replica.node, replica.group, *role));
    }
  }
  if (const auto* persist = std::get_if<consensus::Persist>(&effect)) {
    logs_.write(replica, *persist);
    memberships_.write(replica, *persist);
  }
}

void CoreChecks::check_replicas(std::uint32_t server, group::Host& host) {
  for (const GroupId group : host.groups()) {
    const consensus::CoreStatus status = host.status(group);
    for (const auto& invariant : invariants_) {
      check(*invariant, invariant->on_status(server, group, status, host.replica(group).applied()));
    }
  }
}

void CoreChecks::on_core_durable(const sim::ReplicaId& replica, WriteSeq write_seq) {
  logs_.confirm(replica, write_seq);
  for (const auto& invariant : invariants_) {
    invariant->on_durable(replica, write_seq);
  }
}

void CoreChecks::check(const sim::Invariant& invariant, const std::string& wrong) {
  if (!wrong.empty()) {
    center_.fail(std::string(invariant.id()) + ": " + wrong);
  }
}

}  // namespace quorate::library::simulated
