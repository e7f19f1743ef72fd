#pragma once
// Passes a group's events to its service, and logs changes of roles and membership and the progress of snapshots.
//
// Owned by the node, on its loop; the service and the log must outlive it.

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "etcd/service/auto_compaction.h"
#include "etcd/service/kv_service.h"
#include "group/host/host.h"
#include "node/history/node_history.h"
#include "server/logging/event_log.h"
#include "server/members/member_names.h"
#include "server/metrics/snapshot_counts.h"

namespace quorate::server {

class AnnouncedGroup final : public group::GroupEvents {
 public:
  /// `history`: null for groups that it does not tell about. `quiet`: log nothing. With many groups, one line for each
  /// change and group would hide the rest. `learn_members` is called when a snapshot has brought a new membership.
  AnnouncedGroup(GroupId group, group::GroupEvents& service, const state::StateMachine& machine, EventLog& log,
                 history::NodeHistory* history, bool quiet, NameOf name_of, std::function<void()> learn_members);

  void on_role_changed(const consensus::RoleChanged& change) override;
  void on_dropped(RequestId request_id, consensus::Dropped::Outcome outcome) override;
  void on_configuration_changed(const consensus::ConfigurationChanged& change) override;
  void on_reconfiguration_refused(RequestId request_id, consensus::ReconfigureRefusal why) override;
  void on_term_executed(Term term) override { service_.on_term_executed(term); }
  void on_read_ready(RequestId request_id) override;
  void on_service_message(NodeId from, Buffer message) override;
  void on_peer_down(NodeId node) override;
  void on_loss_made_good() override;
  void on_snapshot_news(const group::SnapshotNews& news) override;
  void on_compacted(std::uint64_t, const service::AutoCompaction::Report& report);

  [[nodiscard]] const SnapshotCounts& snapshots() const { return snapshots_; }
  /// How often a new leader became known.
  [[nodiscard]] std::uint64_t leader_changes() const { return leader_changes_; }

 private:
  [[nodiscard]] std::string names_of(const std::vector<NodeId>& members) const;

  GroupId group_;
  group::GroupEvents& service_;
  const state::StateMachine& machine_;
  EventLog& log_;
  history::NodeHistory* history_;
  bool quiet_;
  NameOf name_of_;
  std::function<void()> learn_members_;
  std::uint64_t leader_changes_ = 0;
  SnapshotCounts snapshots_;
};

}  // namespace quorate::server
