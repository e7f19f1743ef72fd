#pragma once
// This node's replica of the range table, on the request engine. Every node is a member of its group, so the group also
// carries the messages and calls between key spaces (messages.h).
//
// Owned by the key space, on the loop. It outlives its replica.

#include <cstdint>
#include <optional>
#include <string>

#include "ranges/range_table/range_table_state_machine.h"
#include "ranges/service/key_space.h"
#include "ranges/service/local/key_space_context.h"
#include "ranges/service/messages.h"
#include "service/calls/member_calls.h"
#include "service/engine/request_engine.h"
#include "service/replicated_service.h"

namespace quorate::ranges {

class RangeTableEvents {
 public:
  virtual ~RangeTableEvents() = default;
  /// Called when the range table's entry for `range` has changed. `range` is none if a snapshot may have changed all
  /// entries.
  virtual void on_entry_changed(RangeId range) = 0;
  /// Called when the range table has a new leader or TransactionState; see KeySpaceExtension::on_range_table_changed().
  virtual void on_range_table_changed() = 0;
  virtual void on_message(NodeId from, Message message) = 0;
};

class RangeTableService final : public service::ReplicatedService,
                                private service::ServiceState,
                                private group::GroupEvents,
                                private RangeTableObserver {
 public:
  RangeTableService(Context& context, const service::GroupContext& group, RangeTableEvents& events);

  [[nodiscard]] const RangeTable& table() const { return state_machine_.table(); }
  [[nodiscard]] const RangeTableStateMachine& state() const { return state_machine_; }
  [[nodiscard]] bool is_leader() const { return engine_context_.leadership.is_leader(); }
  /// The leader of the range table's group; none if unknown.
  [[nodiscard]] NodeId leader() const { return engine_context_.leadership.leader(); }
  [[nodiscard]] bool is_linked(NodeId node) const { return linked_since(node).has_value(); }
  /// See group::Replica::linked_since().
  [[nodiscard]] std::optional<Instant> linked_since(NodeId node) const {
    return engine_context_.replica->linked_since(node);
  }
  /// The cluster's version as this node knows it.
  [[nodiscard]] Version cluster_version() const { return engine_context_.replica->cluster_version(); }
  /// Proposes `command` from any node. On success this node has applied the command; result_of() gives its result.
  Ticket propose(const RangeTableCommand& command, service::ResponseCallback to);
  [[nodiscard]] static RangeId result_of(const service::Response& response);
  /// Makes known that the keys of `range` are about to be copied from this history (RangeTable::ends). Returns nullopt
  /// if nothing must be awaited, and otherwise the ticket of a proposal.
  [[nodiscard]] std::optional<Ticket> record_end(RangeId range, const std::string& history,
                                                 service::ResponseCallback to);
  /// Sends `message`; returns false if it was definitely not sent. A message to this node is handled synchronously.
  bool send(NodeId to, const Message& message);
  [[nodiscard]] service::MemberCalls& calls() { return calls_; }

  Ticket propose(Buffer command, Instant deadline, service::ResponseCallback to);
  Ticket read(Buffer query, Instant deadline, service::ResponseCallback to);

  // service::ReplicatedService
  [[nodiscard]] group::StateMachine& state_machine() override { return state_machine_; }
  [[nodiscard]] group::GroupEvents& events() override { return *this; }
  void attach(group::Replica& replica) override { engine_.attach(replica); }
  Ticket change_members(service::MemberChange change, Instant deadline, service::ResponseCallback to) override;
  void abandon(Ticket ticket) override { engine_.abandon(ticket); }
  [[nodiscard]] std::size_t pending() const override { return engine_.pending(); }
  void shut_down() override { engine_.shut_down(); }

 private:
  // service::ServiceState
  [[nodiscard]] std::optional<Version> first_version_of(std::uint8_t kind, ByteView request) const override;
  void on_group_changed() override;

  // RangeTableObserver
  void on_command_applied(const group::RequestOrigin& origin, RangeId result) override;
  void on_entry_changed(RangeId range) override;
  void on_nodes_changed() override { ++context_.changes; }
  void on_transactions_changed() override { events_.on_range_table_changed(); }
  void on_replaced() override;

  // group::GroupEvents: all events go to the request engine, except messages for the key space
  void on_service_message(NodeId from, Buffer message) override;
  [[nodiscard]] ByteView pending_request(const group::RequestOrigin& origin) const override {
    return engine_.pending_request(origin);
  }
  void on_role_changed(const consensus::RoleChanged& change) override { engine_.on_role_changed(change); }
  void on_dropped(RequestId id, consensus::Dropped::Outcome outcome) override { engine_.on_dropped(id, outcome); }
  void on_term_applied(Term term) override { engine_.on_term_applied(term); }
  void on_read_ready(RequestId id) override { engine_.on_read_ready(id); }
  void on_peer_down(NodeId node) override { engine_.on_peer_down(node); }
  void on_configuration_changed(const consensus::ConfigurationChanged& change) override {
    engine_.on_configuration_changed(change);
  }
  void on_reconfiguration_refused(RequestId id, consensus::ReconfigureRefusal reason) override {
    engine_.on_reconfiguration_refused(id, reason);
  }

  Context& context_;
  RangeTableEvents& events_;
  service::EngineContext engine_context_;
  service::RequestEngine engine_{engine_context_};
  RangeTableStateMachine state_machine_;
  service::MemberCalls calls_;
};

}  // namespace quorate::ranges
