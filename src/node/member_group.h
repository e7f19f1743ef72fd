#pragma once
// A dedicated consensus group that stores the cluster's members and version, for nodes on which no service does so.
// It also lists groups that are created while the cluster runs, so that all members agree on their initial members.
//
// Invariant: a node requests a membership change only after it has published its own attributes, which include the
// initial members. So the MemberTable knows the initial members before the first change.
// Owned by the node, on its loop.

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/member_table/member_state_machine.h"
#include "node/context/service.h"
#include "service/cluster_members.h"
#include "service/engine/request_engine.h"

namespace quorate::node {

class Node;

class MemberGroup final : public Service,
                          private service::ClusterMembers,
                          private service::ServiceState,
                          private cluster::MemberStateMachine::Observer {
 public:
  static constexpr GroupId kGroup{800'000};

  explicit MemberGroup(Node& node);

  [[nodiscard]] std::string name() const override { return "members"; }
  [[nodiscard]] bool owns_membership() const override { return true; }
  [[nodiscard]] Status open() override;
  [[nodiscard]] health::ServiceReport health() const override;
  [[nodiscard]] bool has_pending_requests() const override { return engine_.pending() > 0; }
  void shut_down() override { engine_.shut_down(); }

  [[nodiscard]] const cluster::MemberTable& table() const { return state_machine_.table(); }
  /// Reads the table from the record store, which blocks. It may be older than table().
  [[nodiscard]] Result<cluster::MemberTable> stored_table() const { return state_machine_.stored_table(); }
  [[nodiscard]] const cluster::ListedGroups& listed_groups() const { return table().groups(); }
  /// Proposes to add `group` to listed_groups(), with the cluster's current members as its initial members. Check
  /// listed_groups() for the result, because the command has no effect if the members change meanwhile. Safe to retry.
  Ticket list_group(GroupId group, Instant deadline, service::ResponseCallback to);
  /// Proposes a step of a placement, such as MemberTable::placing(). Check table() for the result. Safe to retry.
  Ticket change_placement(Buffer command, Instant deadline, service::ResponseCallback to);
  /// On the leader: true while a command that is not applied yet might list a group, or change a placement.
  [[nodiscard]] bool may_list_more() const;
  /// Sets the callback that the state machine calls synchronously after each change of the member table.
  void watch(std::function<void()> changed) { changed_ = std::move(changed); }
  /// True once this member has caught up after its start, until it stops. It needs no leader after that.
  [[nodiscard]] bool has_caught_up() const { return !context_.is_stopped && context_.serving().has_caught_up(); }

 private:
  // ClusterMembers
  Ticket change(service::MemberChange wanted, Instant deadline, service::ResponseCallback to) override;
  Ticket confirm(Instant deadline, service::ResponseCallback to) override;
  Ticket publish(const service::PublishedMember& member, Instant deadline, service::ResponseCallback to) override;
  void abandon(Ticket ticket) override { engine_.abandon(ticket); }
  [[nodiscard]] consensus::CoreStatus status() const override { return context_.replica->status(); }
  [[nodiscard]] std::vector<consensus::MemberUrls> urls() const override;
  [[nodiscard]] const service::StoredUrls& stored_urls() const override { return state_machine_.table().urls(); }
  [[nodiscard]] service::PublishedMembers published() const override { return state_machine_.table().published(); }
  [[nodiscard]] bool is_held_at_unsupported_version() const override {
    return table().is_held_at_unsupported_version();
  }
  [[nodiscard]] bool is_linked(NodeId member) const override;

  // ServiceState
  [[nodiscard]] std::optional<Version> first_version_of(std::uint8_t kind, ByteView request) const override;
  [[nodiscard]] std::uint64_t decide(std::uint8_t kind, ByteView request) const override;
  [[nodiscard]] bool has_started(NodeId member) const override {
    return state_machine_.table().published().contains(member);
  }

  // MemberStateMachine::Observer
  void on_command_applied(const group::RequestOrigin& origin) override;
  void on_replaced() override;

  void report_version();

  Node& node_;
  service::EngineContext context_;
  service::RequestEngine engine_{context_};
  cluster::MemberStateMachine state_machine_;
  std::function<void()> changed_ = [] {};
  /// The time until which may_list_more() stays true. This covers the interval in which a list_group() command is
  /// proposed but not yet in the log.
  mutable Instant listing_until_{};
};

}  // namespace quorate::node
