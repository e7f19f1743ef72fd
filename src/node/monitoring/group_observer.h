#pragma once
// Passes a group's events to its service. It also counts them, and logs role changes, membership changes and snapshots.
//
// Owned by the node, on its loop. The service outlives it.

#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "group/host/host.h"
#include "node/context/node_view.h"
#include "node/health/election_log.h"
#include "node/history/node_history.h"
#include "node/monitoring/snapshot_counts.h"

namespace quorate::service {
class MemberCalls;
}  // namespace quorate::service

namespace quorate::node {

class GroupObserver final : public group::GroupEvents {
 public:
  struct Subject {
    GroupId group;
    bool is_quiet = true;                         ///< do not log role or membership changes
    history::NodeHistory* history = nullptr;      ///< null: the history does not track this group
    health::ElectionLog* elections = nullptr;     ///< null unless this is the first group of its service
    std::function<void()> on_members_restored{};  ///< called when a snapshot has restored a membership; may be null
    service::MemberCalls* calls = nullptr;        ///< null unless this group carries the node's calls
  };

  GroupObserver(const NodeView& node, Subject subject, const group::StateMachine& state_machine,
                group::GroupEvents& service)
      : node_(node), subject_(std::move(subject)), state_machine_(state_machine), service_(service) {}

  void on_role_changed(const consensus::RoleChanged& change) override;
  void on_configuration_changed(const consensus::ConfigurationChanged& change) override;
  void on_peer_down(NodeId node) override;
  void on_loss_repaired() override;
  void on_snapshot_event(const group::SnapshotEvent& event) override;
  void on_dropped(RequestId id, consensus::Dropped::Outcome outcome) override { service_.on_dropped(id, outcome); }
  void on_term_applied(Term term) override { service_.on_term_applied(term); }
  void on_read_ready(RequestId id) override { service_.on_read_ready(id); }
  void on_service_message(NodeId from, Buffer message) override;
  [[nodiscard]] ByteView pending_request(const group::RequestOrigin& origin) const override {
    return service_.pending_request(origin);
  }
  [[nodiscard]] bool has_local_readers() const override { return service_.has_local_readers(); }
  void on_reconfiguration_refused(RequestId id, consensus::ReconfigureRefusal reason) override {
    service_.on_reconfiguration_refused(id, reason);
  }

  [[nodiscard]] const SnapshotCounts& snapshots() const { return snapshots_; }
  /// The number of times that this node has learned of a new leader.
  [[nodiscard]] std::uint64_t leader_changes() const { return leader_changes_; }

 private:
  [[nodiscard]] std::string names_of(const std::vector<NodeId>& members) const;
  void emit_notice(std::string_view message, std::vector<std::pair<std::string_view, std::string>> fields,
                   Notice::Topic topic = Notice::Topic::other) const;

  const NodeView& node_;
  const Subject subject_;
  const group::StateMachine& state_machine_;
  group::GroupEvents& service_;
  std::uint64_t leader_changes_ = 0;
  SnapshotCounts snapshots_;
};

}  // namespace quorate::node
