#pragma once
// This node's replica of the directory, on the request engine. Every node is a member of its group, so the group also
// carries the messages between key spaces (messages.h).
//
// Owned by the key space, on the loop. It outlives its replica.

#include <cstdint>
#include <optional>

#include "ranges/directory/directory_machine.h"
#include "ranges/service/context.h"
#include "ranges/service/messages.h"
#include "service/replicated_service.h"
#include "service/request_engine.h"

namespace quorate::ranges {

class DirectoryEvents {
 public:
  virtual ~DirectoryEvents() = default;
  /// See DirectoryObserver. None: a snapshot may have changed all entries.
  virtual void on_entry_changed(RangeId range) = 0;
  /// See Extension::on_directory_changed().
  virtual void on_directory_changed() = 0;
  virtual void on_message(NodeId from, Message message) = 0;
};

class DirectoryService final : public service::ReplicatedService,
                               private service::ServiceState,
                               private group::GroupEvents,
                               private DirectoryObserver {
 public:
  DirectoryService(Context& context, const service::GroupContext& group, DirectoryEvents& events);

  [[nodiscard]] const Directory& directory() const { return machine_.directory(); }
  [[nodiscard]] const DirectoryMachine& state() const { return machine_; }
  [[nodiscard]] bool is_leader() const { return parts_.leadership.is_leader(); }
  /// None if it is not known.
  [[nodiscard]] NodeId leader() const { return parts_.leadership.leader(); }
  [[nodiscard]] bool is_linked(NodeId node) const { return parts_.replica->linked_since(node).has_value(); }
  /// On any node. After success this node has executed the command; result_of() gives its result.
  service::Ticket execute(const DirectoryCommand& command, service::AnswerTo to);
  [[nodiscard]] static RangeId result_of(const service::Answer& answer);
  /// False if it was certainly not sent. A message to this node itself is handled inside the call.
  bool send(NodeId to, const Message& message);

  service::Ticket execute(Buffer command, Instant deadline, service::AnswerTo to);
  service::Ticket read(Buffer query, Instant deadline, service::AnswerTo to);

  // service::ReplicatedService
  [[nodiscard]] state::StateMachine& machine() override { return machine_; }
  [[nodiscard]] group::GroupEvents& events() override { return *this; }
  void attach(group::Replica& replica) override { engine_.attach(replica); }
  service::Ticket change_members(service::MemberChange change, Instant deadline, service::AnswerTo to) override;
  void abandon(service::Ticket ticket) override { engine_.abandon(ticket); }
  [[nodiscard]] std::size_t pending() const override { return engine_.pending(); }
  void shut_down() override { engine_.shut_down(); }

 private:
  // service::ServiceState
  [[nodiscard]] std::optional<Version> first_version_of(std::uint8_t kind, ByteView request) const override;
  void on_group_changed() override;

  // DirectoryObserver
  void on_executed(const state::RequestOrigin& origin, RangeId result) override;
  void on_entry_changed(RangeId range) override;
  void on_nodes_changed() override { ++context_.changes; }
  void on_transactions_changed() override { events_.on_directory_changed(); }
  void on_replaced() override;

  // group::GroupEvents: the engine gets all but the key space's messages
  void on_service_message(NodeId from, Buffer message) override;
  void on_role_changed(const consensus::RoleChanged& change) override { engine_.on_role_changed(change); }
  void on_dropped(RequestId id, consensus::Dropped::Outcome outcome) override { engine_.on_dropped(id, outcome); }
  void on_term_applied(Term term) override { engine_.on_term_applied(term); }
  void on_read_ready(RequestId id) override { engine_.on_read_ready(id); }
  void on_peer_down(NodeId node) override { engine_.on_peer_down(node); }
  void on_configuration_changed(const consensus::ConfigurationChanged& change) override {
    engine_.on_configuration_changed(change);
  }
  void on_reconfiguration_refused(RequestId id, consensus::ReconfigureRefusal why) override {
    engine_.on_reconfiguration_refused(id, why);
  }

  Context& context_;
  DirectoryEvents& events_;
  service::Parts parts_;
  service::RequestEngine engine_{parts_};
  DirectoryMachine machine_;
};

}  // namespace quorate::ranges
