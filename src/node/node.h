#pragma once
// One member of a cluster: it hosts the groups of its services, and keeps their memberships in sync. It is independent
// of any product.
//
//   Node node(options, environment, events);
//   QUORATE_TRY(node.open(services));   recovers the log and the groups
//   QUORATE_TRY(node.start());          connects to the peers; then run the loop
//
// Invariants:
//   1. With a log, one group, the membership group, owns the cluster's members and version. It is the first service's
//      group, or else a dedicated group (member_group.h).
//   2. The node is ready when the cluster has committed its start, it is a voter wherever it should be, and each
//      service is ready.
//   3. A removed member keeps running while it is still a member of one of its groups.
// Pure: the server and the simulator run the same object. Owned by them, on the loop.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/discovery/new_member_discovery.h"
#include "cluster/membership/auto_join.h"
#include "cluster/membership/identity.h"
#include "cluster/membership/member_sync.h"
#include "group/host/host.h"
#include "node/context/majority_clock.h"
#include "node/context/service.h"
#include "node/copied_disks/cloned_disk_guard.h"
#include "node/history/node_history.h"
#include "node/interface/node_access.h"
#include "node/interface/node_events.h"
#include "node/monitoring/group_observer.h"
#include "node/monitoring/health_monitor.h"
#include "node/serving/serving_monitor.h"
#include "node/startup/publisher.h"
#include "service/replicated_service.h"
#include "service/request_budget.h"

namespace quorate::cluster {
class UnlistedMembers;
}  // namespace quorate::cluster

namespace quorate::env {
class RemappingStore;
}  // namespace quorate::env

namespace quorate::node {

class CanStopCheck;
class MemberMove;
class SecondClusterCheck;
class ServerListTransport;
class MemberGroup;

struct GroupSpec {
  GroupId id;
  std::optional<consensus::CoreFactory> cores{};  ///< none: the cluster's protocol
  bool has_weights = false;                       ///< the group's initial voters have ClusterIdentity::weights
  bool is_quiet = true;  ///< logs no role or membership changes: many groups would flood the log
  /// Access to the cluster's members; set only for the membership group. The object must outlive the group.
  service::ClusterMembers* members = nullptr;
  /// The group's initial members, the same on all nodes (member_group.h). None: the cluster's initial members.
  std::optional<consensus::Membership> first_members{};
  bool may_quiesce = false;       ///< see consensus::CoreConfig; ignored if the protocol cannot quiesce
  bool may_omit_members = false;  ///< see group::GroupConfig
  /// With empty `first_members`: the caller has written the state at index 1, and this node is the only voter.
  bool is_seeded = false;
};

class Node final : public NodeAccess, private group::HostEvents {
 public:
  /// The objects of `environment` and `events` outlive the node.
  Node(NodeOptions options, const group::Environment& environment, NodeEvents& events);
  ~Node() override;
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  /// Recovers the log and opens the services; blocks meanwhile. Fails with ErrorCode::foreign if the data belongs to a
  /// removed member, or to other services.
  [[nodiscard]] Status open(std::vector<std::unique_ptr<Service>> services);
  /// After open(): what the decision on the start needs to know (cluster/start/start_decision.h).
  [[nodiscard]] cluster::LogFacts log_facts() const;
  /// Listens for peers, and starts the groups and the services. Fails with ErrorCode::foreign if this directory was
  /// refused as a copy (cloned_disk_guard.h).
  [[nodiscard]] Status start();
  /// The first step of a graceful stop: transfers the leadership of this node's groups to other members.
  void begin_graceful_stop();
  /// True while a service has pending requests.
  [[nodiscard]] bool has_pending_requests() const;
  /// True while this node leads a group that another member could lead.
  [[nodiscard]] bool leads_others() const;
  /// The second step of a graceful stop: the services complete their remaining requests with `stopped`.
  void shut_down();

  // ---- for services, in Service::open() or at any later time. Errors and lifetimes: see group::Host::add_group().

  /// Replaces the client URLs that this member publishes.
  void publish_client_urls(std::vector<std::string> urls);
  /// The context needed to construct a service for start_following_group().
  [[nodiscard]] service::GroupContext group_context_of(const GroupSpec& group);
  /// Starts a group whose membership is kept equal to the cluster's, and attaches `service` to its replica. The group
  /// gets a leader only if a majority of its initial members start it too.
  [[nodiscard]] Status start_following_group(const Service& owner, const GroupSpec& group,
                                             service::ReplicatedService& service);
  /// Starts a group that manages its own membership, or whose membership is fixed. For `calls`, see
  /// service::ReplicatedService::member_calls().
  [[nodiscard]] Status start_group(const Service& owner, const GroupSpec& group, group::StateMachine& state_machine,
                                   group::GroupEvents& events, service::MemberCalls* calls = nullptr);
  /// Like start_group(), for a protocol without a log.
  [[nodiscard]] Status start_cells(const Service& owner, GroupId group, group::CellStateMachine& state_machine,
                                   group::CellEvents& events);
  /// Stops this node's replica and deletes its data; see group::Host::remove_group(). Fails with ErrorCode::invalid for
  /// the membership group.
  [[nodiscard]] Status remove_group(GroupId group, Callback<> removed);
  /// Like remove_group(), but the group may be started here again; see group::Host::retire_group().
  [[nodiscard]] Status retire_group(GroupId group, Callback<> removed);
  /// Stops keeping the membership of a group from start_following_group() equal to the cluster's.
  void stop_following(GroupId group) { member_sync_.remove(group); }

  // ---- for services and observers

  /// Identifies this process in requests and commands; see peer::DiskState::incarnation_of().
  [[nodiscard]] Incarnation incarnation() const { return incarnation_; }
  /// The node's environment. Its record store can remap the records of groups with ids of 2^32 and above
  /// (env/remapping_store.h).
  [[nodiscard]] const group::Environment& environment() const override { return environment_; }
  [[nodiscard]] const NodeContext& context() const override { return context_; }
  [[nodiscard]] group::Host& host() const override { return *host_; }
  /// The dedicated membership group, available once the services are being opened. Null if a service owns the
  /// membership, or if the membership is fixed.
  [[nodiscard]] MemberGroup* member_group() const { return member_group_; }
  /// The calls on the channel of the first group with a log, which must have been started.
  [[nodiscard]] service::MemberCalls& calls() const { return *calls_; }
  /// The groups with ids of 2^32 and above that have records in the storage engine, in ascending order. Does no I/O.
  /// May be called once the node has begun to open its services.
  [[nodiscard]] std::vector<GroupId> groups_with_records() const;
  /// The observer of `group`. Only groups with a log have one.
  [[nodiscard]] const GroupObserver& observer_of(GroupId group) const { return *groups_.at(group).observer; }
  [[nodiscard]] std::string name_of(NodeId member) const override;
  [[nodiscard]] std::string name_of(GroupId group) const override;
  [[nodiscard]] quorum::PhaseSizes quorum_sizes_of(GroupId group) const override;
  /// Responds to the question of a server without data, or of a job (server_list.h).
  group::JoinResponse on_join_request(std::string_view question) override;
  /// True if `member` will be removed, because an authoritative server list does not name it. Services should move
  /// their data off it.
  [[nodiscard]] bool is_unlisted(NodeId member) const;
  /// Like is_unlisted(), but also if the file may only be half written. Such a member must gain no vote.
  [[nodiscard]] bool may_be_unlisted(NodeId member) const;
  /// Checks whether `member` can safely stop now. Call only after start(). See CanStopCheck::start_check().
  void check_stop(NodeId member, std::function<void(const std::string& blocker)> done);

  /// The health monitor. Call only after start().
  [[nodiscard]] HealthMonitor& health() const { return *health_; }
  /// True if damaged records are the reason why open() or the node has failed.
  [[nodiscard]] bool found_damaged_records() const { return host_ != nullptr && host_->found_damaged_records(); }

  // NodeAccess
  [[nodiscard]] const NodeOptions& options() const override { return options_; }
  [[nodiscard]] const std::vector<std::unique_ptr<Service>>& services() const override { return services_; }
  [[nodiscard]] std::vector<GroupId> groups_of(const Service& service) const override;
  [[nodiscard]] health::ElectionLog& elections_of(const Service& service) override;
  [[nodiscard]] const cluster::MemberSync& member_sync() const override { return member_sync_; }
  [[nodiscard]] const ServingMonitor& serving() const override { return serving_; }
  [[nodiscard]] history::NodeHistory& history() override { return history_; }
  [[nodiscard]] ConsistencyCheck* consistency() const override { return consistency_.get(); }
  [[nodiscard]] bool is_ready() const override { return waits_for_ == 0 && !is_stopping_; }
  [[nodiscard]] bool is_stopping() const override { return is_stopping_ || is_removed_; }
  [[nodiscard]] Status check_quarantine() const override;
  void stop_with(const Error& reason) override { events_.on_failed(reason); }

 private:
  struct Group {
    const Service* owner = nullptr;
    std::unique_ptr<GroupObserver> observer{};  ///< null if the group has no log
    quorum::PhaseSizes quorum_sizes{};
    Callback<> removed{};
    bool is_being_removed = false;
  };

  // group::HostEvents
  void on_stopped(const Error& reason) override { events_.on_failed(reason); }
  void on_peer_rejected(NodeId peer, std::string_view reason) override;
  void on_refusal(NodeId peer, const peer::Refusal& refusal, bool is_ours) override;
  void on_history_event(group::HistoryEvent event, NodeId prover) override;
  [[nodiscard]] bool has_all_groups() const override;
  [[nodiscard]] bool is_set_aside(GroupId group) const override;
  [[nodiscard]] group::ProgressReport report_progress() override { return serving_.report_progress(); }
  void on_link_event(NodeId peer, peer::LinkEvent event) override;
  void on_leader_moved(GroupId group, NodeId to, std::string_view reason) override;
  void on_removed(std::string_view reason) override;
  [[nodiscard]] std::vector<peer::MemberNames> member_names() override;

  /// The transport of the links. It may redirect connections to the listed addresses.
  [[nodiscard]] env::Transport& link_transport() const;
  [[nodiscard]] group::GroupConfig config_of(const GroupSpec& group) const;
  [[nodiscard]] Status check_membership_owner(bool is_own_group) const;
  /// Passes the member list stored in the membership group to the group host. Returns false if this node is no longer a
  /// member of any group.
  [[nodiscard]] bool learn_members();
  void on_members_restored();
  [[nodiscard]] Error removal_error() const;
  /// True if the predicate `is_so` holds for the status of any running group.
  [[nodiscard]] bool any_group(const std::function<bool(const consensus::CoreStatus&)>& is_so) const;
  [[nodiscard]] MajorityClock::Sources clock_sources() const;
  /// Makes the service channel of `carrier` carry the node's calls.
  void open_calls(GroupId carrier);
  void report_recovery() const;
  void start_services();
  void on_part_ready();
  [[nodiscard]] Status leave_group(GroupId group, Callback<> removed, bool leaves_tombstone);
  void on_group_removed(std::uint64_t group);

  NodeOptions options_;
  const Incarnation incarnation_;
  const std::unique_ptr<env::RemappingStore> records_;
  const std::unique_ptr<ServerListTransport> listed_transport_;  ///< null without NodeOptions::auto_join
  const std::unique_ptr<MemberMove> move_;                       ///< null without NodeOptions::new_addresses
  MajorityClock clock_;
  env::Transport& plain_transport_;
  const group::Environment environment_;
  NodeEvents& events_;
  const NodeContext context_;
  ClonedDiskGuard cloned_disk_guard_;
  history::NodeHistory history_;
  std::map<std::string, health::ElectionLog> elections_;  ///< by service
  cluster::MemberSync member_sync_;
  ServingMonitor serving_;
  service::RequestBudget request_budget_;
  std::vector<std::unique_ptr<Service>> services_;
  MemberGroup* member_group_ = nullptr;  ///< the first of `services_`, or null
  std::map<GroupId, Group> groups_;
  GroupId membership_group_;  ///< none: the members are fixed
  std::unique_ptr<group::Host> host_;
  std::unique_ptr<cluster::AutoJoin> auto_join_;         ///< null: only operators add members
  std::unique_ptr<cluster::UnlistedMembers> unlisted_;   ///< null without an authoritative server list
  std::unique_ptr<cluster::NewMemberDiscovery> lookup_;  ///< null if the members are fixed
  std::unique_ptr<Publisher> publisher_;
  std::unique_ptr<SecondClusterCheck> second_cluster_check_;  ///< null if no other server is listed
  std::unique_ptr<HealthMonitor> health_;
  std::unique_ptr<service::MemberCalls> calls_;  ///< null if no group has a log
  std::unique_ptr<ConsistencyCheck> consistency_;
  std::unique_ptr<CanStopCheck> stop_check_;  ///< null without `calls_`
  std::size_t waits_for_ = 1;                 ///< number of parts (member sync, services) that are not ready yet
  bool is_stopping_ = false;
  bool is_removed_ = false;
};

}  // namespace quorate::node
