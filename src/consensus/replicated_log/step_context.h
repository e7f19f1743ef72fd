#pragma once
// The interface through which Quiescence and LogRepair read their replica's state and emit effects. They cannot change
// the term, the vote, the log, the commit index or the role.
//
// The core makes a context for each call. It must not be stored, because the model checker copies cores.

#include <cstdint>
#include <string_view>
#include <variant>

#include "consensus/contract/core.h"
#include "consensus/contract/step_output.h"
#include "consensus/leadership/leader_based_core.h"
#include "consensus/quorum/quorum.h"
#include "consensus/replicated_log/common_messages.h"
#include "consensus/replicated_log/log_view.h"
#include "consensus/replicated_log/state.h"
#include "consensus/replicated_log/trace_points.h"

namespace quorate::consensus {

/// The messages that can be sent through a StepContext.
using ContextMessage = std::variant<Heartbeat, Quiesce, Wake, ReadRequest>;

/// Encodes `message` in the wire format of the protocol whose messages are `Message`.
template <class Message>
[[nodiscard]] Buffer encode_as(const ContextMessage& message) {
  return std::visit([](const auto& one) { return encode(Message(one)); }, message);
}

struct StepContext {
  const CoreConfig& config;
  const LogView& log;
  const MembershipHistory& memberships;
  const Links& links;
  const quorum::Voters voters;
  const Role role;
  const Term term;
  const NodeId leader;
  const LogIndex commit;
  const bool may_campaign;

  Leadership* const leader_state;  ///< null unless this replica is the leader
  LeaderContact& leader_contact;
  LogIndex& min_match;

  StepOutput& output;
  Buffer (*const encode_message)(const ContextMessage&);
  std::string_view (*const name_of_point)(ReplicatedLogPoint);

  void send(NodeId to, const ContextMessage& message) const { output.send_urgent(to, encode_message(message)); }
  void send_to_voters(const Buffer& bytes) const {
    const Membership& members = memberships.current();
    for (const NodeId node : members.all_nodes()) {
      if (node != config.self && members.is_voter(node)) {
        output.send_urgent(node, bytes);
      }
    }
  }
  void trace(ReplicatedLogPoint point, std::uint64_t a, std::uint64_t b = 0) const {
    output.trace(name_of_point(point), a, b);
  }

  /// True if this replica is a member, and enough voters are connected to elect a leader.
  [[nodiscard]] bool can_find_leader() const {
    return (may_campaign || memberships.current().contains(config.self)) &&
           quorum::has_quorum(voters, [this](NodeId node) { return node == config.self || links.is_up(node); });
  }
};

}  // namespace quorate::consensus
