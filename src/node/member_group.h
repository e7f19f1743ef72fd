#pragma once
// The group that decides about the cluster's members and version, on a node where no service's group does that.
// It also lists groups that begin while the cluster runs, so that all members agree on their first members.
//
// Invariant: a node asks for a change of the members only after it has published itself. So the table knows the
// founders before the first change. Owned by the node, on its loop.

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/member_machine.h"
#include "node/service.h"
#include "service/cluster_members.h"
#include "service/request_engine.h"

namespace quorate::node {

class Node;

class MemberGroup final : public Service,
                          private service::ClusterMembers,
                          private service::ServiceState,
                          private MemberMachine::Observer {
 public:
  static constexpr GroupId kGroup{800'000};

  explicit MemberGroup(Node& node);

  [[nodiscard]] std::string name() const override { return "members"; }
  [[nodiscard]] bool keeps_members() const override { return true; }
  [[nodiscard]] Status open() override;
  [[nodiscard]] health::ServiceReport health() const override;
  [[nodiscard]] bool is_answering() const override { return engine_.pending() > 0; }
  void shut_down() override { engine_.shut_down(); }

  [[nodiscard]] const ListedGroups& listed_groups() const { return machine_.table().groups(); }
  /// Proposes to list `group`, with the present members as its first ones. Only listed_groups() tells the result: the
  /// members may have changed meanwhile. May be repeated.
  service::Ticket list_group(GroupId group, Instant deadline, service::AnswerTo to);
  /// On the leader: true while a command that is not executed yet may list a group.
  [[nodiscard]] bool may_list_more() const;
  /// `changed` is called after each change of the table, inside the state machine.
  void watch(std::function<void()> changed) { changed_ = std::move(changed); }

 private:
  // ClusterMembers
  service::Ticket change(service::MemberChange wanted, Instant deadline, service::AnswerTo to) override;
  service::Ticket confirm(Instant deadline, service::AnswerTo to) override;
  service::Ticket publish(const service::PublishedMember& member, Instant deadline, service::AnswerTo to) override;
  void abandon(service::Ticket ticket) override { engine_.abandon(ticket); }
  [[nodiscard]] consensus::CoreStatus status() const override { return parts_.replica->status(); }
  [[nodiscard]] std::vector<consensus::MemberUrls> urls() const override;
  [[nodiscard]] const service::StoredUrls& stored_urls() const override { return machine_.table().urls(); }
  [[nodiscard]] service::PublishedMembers published() const override { return machine_.table().published(); }
  [[nodiscard]] bool is_linked(NodeId member) const override;

  // ServiceState
  [[nodiscard]] std::optional<Version> first_version_of(std::uint8_t kind, ByteView request) const override;
  [[nodiscard]] std::uint64_t decide(std::uint8_t kind, ByteView request) const override;
  [[nodiscard]] bool has_started(NodeId member) const override { return machine_.table().published().contains(member); }

  // MemberMachine::Observer
  void on_executed(const state::RequestOrigin& origin) override;
  void on_replaced() override;

  void tell_version();

  Node& node_;
  service::Parts parts_;
  service::RequestEngine engine_{parts_};
  MemberMachine machine_;
  std::function<void()> changed_ = [] {};
  /// Covers the time between the proposal of a listing and its entry in the log.
  mutable Instant listing_until_{};
};

}  // namespace quorate::node
