#pragma once
// The group that decides about the cluster's members and version, on a node where no service's group does that.
//
// Invariant: a node asks for a change of the members only after it has published itself. So the table knows the
// founders before the first change. Owned by the node, on its loop.

#include <optional>
#include <string>
#include <vector>

#include "group/machine/value_machine.h"
#include "node/member_table.h"
#include "node/service.h"
#include "service/cluster_members.h"
#include "service/request_engine.h"

namespace quorate::node {

class Node;

class MemberGroup final : public Service,
                          private service::ClusterMembers,
                          private service::ServiceState,
                          private state::ReplyObserver {
 public:
  static constexpr GroupId kGroup{800'000};

  explicit MemberGroup(Node& node);

  [[nodiscard]] std::string name() const override { return "members"; }
  [[nodiscard]] bool keeps_members() const override { return true; }
  [[nodiscard]] Status open() override;
  [[nodiscard]] health::ServiceReport health() const override;
  [[nodiscard]] bool is_answering() const override { return parts_.requests.size() > 0; }
  void shut_down() override { engine_.shut_down(); }

 private:
  // ClusterMembers
  service::Ticket change(service::MemberChange wanted, Instant deadline, service::AnswerTo to) override;
  service::Ticket confirm(Instant deadline, service::AnswerTo to) override;
  service::Ticket publish(const service::PublishedMember& member, Instant deadline, service::AnswerTo to) override;
  void abandon(service::Ticket ticket) override { engine_.abandon(ticket); }
  [[nodiscard]] consensus::CoreStatus status() const override { return parts_.replica->status(); }
  [[nodiscard]] std::vector<consensus::MemberUrls> urls() const override;
  [[nodiscard]] const service::StoredUrls& stored_urls() const override { return table_.value().urls(); }
  [[nodiscard]] service::PublishedMembers published() const override { return table_.value().published(); }
  [[nodiscard]] bool is_linked(NodeId member) const override;

  // ServiceState
  void serve(service::Request& read) override { parts_.finish(read, service::Outcome::ok); }
  [[nodiscard]] std::optional<Version> first_version_of(std::uint8_t kind, ByteView request) const override;
  [[nodiscard]] bool has_started(NodeId member) const override { return table_.value().published().contains(member); }

  // ReplyObserver
  void on_reply(const state::RequestOrigin& origin, LogIndex index, Buffer reply) override;
  void on_replaced() override;

  void tell_version();

  Node& node_;
  service::Parts parts_;
  service::RequestEngine engine_{parts_};
  state::ValueMachine<MemberTable> table_;
};

}  // namespace quorate::node
