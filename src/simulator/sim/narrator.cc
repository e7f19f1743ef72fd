#include "simulator/sim/narrator.h"

#include <variant>

#include "group/range_groups.h"
#include "node/member_group.h"
#include "simulator/sim/server.h"

namespace quorate::sim {

void Narrator::say(const std::string& text) {
  print_(std::to_string(queue_.now().time_since_epoch() / std::chrono::milliseconds(1)) + " ms  " + text);
}

void Narrator::say_of(const ReplicaId& replica, const std::string& text) {
  say(short_name_of(replica.id()) + " " +
      (replica.group == node::MemberGroup::kGroup ? "membership group"
                                                  : "group " + std::to_string(replica.group.value())) +
      ": " + text);
}

void Narrator::on_fault(Fault fault, std::uint32_t host) {
  say("FAULT " + std::string(fault_name(fault)) + (host == 0 ? "" : " of n" + std::to_string(host)));
}

void Narrator::on_core_effect(const ReplicaId& replica, const consensus::Effect& effect,
                              const consensus::Core& /*core*/) {
  if (const auto* role = std::get_if<consensus::RoleChanged>(&effect); role && !group::is_range(replica.group)) {
    say_of(replica, std::string(consensus::name_of(role->to)) + " in term " + std::to_string(role->term.value()) +
                        ": " + std::string(role->reason));
  }
}

}  // namespace quorate::sim
