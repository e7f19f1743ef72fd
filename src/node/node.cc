#include "node/node.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/text.h"
#include "cluster/membership/unlisted_members.h"
#include "cluster/start/new_member.h"
#include "cluster/start/second_cluster.h"
#include "env/remapping_store.h"
#include "group/host/force_new_cluster.h"
#include "group/range_groups.h"
#include "node/can_stop/can_stop_check.h"
#include "node/consistency/consistency_check.h"
#include "node/copied_disks/member_move.h"
#include "node/copied_disks/second_cluster_check.h"
#include "node/copied_disks/server_list_transport.h"
#include "node/member_group.h"
#include "node/monitoring/history_report.h"
#include "node/startup/damage_report.h"

namespace quorate::node {
namespace {

NodeOptions completed(NodeOptions options) {
  const cluster::ClusterIdentity& identity = options.identity;
  peer::MeshConfig& mesh = options.host.mesh;
  mesh.cluster = identity.cluster;
  mesh.self = options.core.self = identity.self;
  mesh.checks_history &= options.cores.commits_by_quorum;  // other protocols lose committed entries by design
  mesh.consensus = options.cores.protocol;
  mesh.quorum_sizes = options.core.quorum_sizes = options.service.quorum_sizes = identity.quorum_sizes;
  const std::vector<consensus::MemberUrls> first_urls = identity.member_urls();  // later entries override these
  options.host.member_urls.insert(options.host.member_urls.begin(), first_urls.begin(), first_urls.end());
  options.core.initial_membership = identity.first_membership();
  return options;
}

}  // namespace

health::ServiceReport NodeEvents::describe_absent(GroupId group) const {
  return {.name = "the service of group " + std::to_string(group.value()),
          .start_hint = "a program that has this service"};
}

Node::Node(NodeOptions options, const group::Environment& environment, NodeEvents& events)
    : options_(completed(std::move(options))),
      incarnation_(group::Host::incarnation_for(options_.host, environment.files)),
      records_(std::make_unique<env::RemappingStore>(environment.records)),
      listed_transport_(options_.auto_join ? std::make_unique<ServerListTransport>(*this, environment.transport)
                                           : nullptr),
      move_(options_.new_addresses.empty() ? nullptr : std::make_unique<MemberMove>(*this, events, environment)),
      clock_(environment.clock, options_.identity.self, [this] { return clock_sources(); }),
      plain_transport_(environment.transport),
      environment_{clock_,           environment.loop, environment.entropy, environment.files,
                   link_transport(), *records_,        environment.traces,  environment.compressor},
      events_(events),
      context_{options_.identity.self, options_.core.election_timeout, clock_, environment.loop,
               [&events](const Notice& notice) { events.on_notice(notice); }},
      cloned_disk_guard_(context_, options_.host.mesh, environment.files, options_.advice_for_copy),
      history_(environment.clock),
      member_sync_(context_),
      serving_(*this, environment.loop, options_.service.effective_max_lag()) {
  options_.service.served_groups = &serving_.groups();
  options_.service.node_groups = &member_sync_;
  member_sync_.set_needs([this](NodeId member) {
    std::optional<std::string> reason;
    for (const auto& service : services_) {
      reason = reason ? reason : service->needs(member);
    }
    return reason;
  });
  request_budget_.limit_bytes = options_.service.max_pending_bytes;
  options_.service.request_budget = &request_budget_;
}

env::Transport& Node::link_transport() const {
  if (listed_transport_ != nullptr) {
    return *listed_transport_;
  }
  return move_ != nullptr ? *move_ : plain_transport_;
}

Node::~Node() {
  if (move_ != nullptr) {
    move_->stop();
  }
  health_.reset();
  consistency_.reset();
  publisher_.reset();
  auto_join_.reset();
  second_cluster_check_.reset();
  unlisted_.reset();
  lookup_.reset();
  for (const auto& service : services_) {
    service->close();
  }
  member_sync_.close();
  host_.reset();
  while (!services_.empty()) {
    services_.pop_back();  // destroy in reverse order: later services use the first one
  }
}

// ---- start ----------------------------------------------------------------------------------------------

Status Node::open(std::vector<std::unique_ptr<Service>> services) {
  services_ = std::move(services);
  const bool needs_own_group =
      options_.cores.keeps_log() && (services_.empty() || !services_.front()->owns_membership());
  if (needs_own_group) {
    // The handshake compares this string, so a node with a dedicated membership group refuses links to nodes without
    // one.
    options_.host.mesh.consensus += "+members";
  }
  QUORATE_TRY(records_->open());
  Result<std::unique_ptr<group::Host>> host = group::Host::open(options_.host, environment_, *this);
  QUORATE_TRY(host);
  host_ = std::move(*host);
  QUORATE_TRY(check_membership_owner(needs_own_group));
  if (needs_own_group) {
    auto own = std::make_unique<MemberGroup>(*this);
    member_group_ = own.get();
    services_.insert(services_.begin(), std::move(own));
  }
  for (const auto& service : services_) {
    QUORATE_TRY(service->open());
  }
  report_recovery();
  if (membership_group_.is_none()) {
    return {};
  }
  for (const wal::RecoveredGroup& logged : host_->recovery().groups) {
    // A program with a dedicated membership group may open its other groups later.
    const bool was_used = !logged.entries.empty() || !logged.discarded.index.is_none();
    const bool is_disabled = !needs_own_group && !group::is_range(logged.group) && !host_->has_group(logged.group);
    if (is_disabled && was_used) {
      member_sync_.add_disabled(group::latest_membership(options_.core.initial_membership, logged));
    }
  }
  const std::optional<cluster::AutoJoinConfig>& listed = options_.auto_join;
  const std::function<cluster::ServerList()> read_configured = [this] {
    cluster::ServerList servers;
    for (const peer::MemberNames& server : events_.configured_names()) {
      servers.push_back({server.name, server.urls});
    }
    return servers;
  };
  lookup_ = std::make_unique<cluster::NewMemberDiscovery>(context_, identity().cluster, member_sync_.members(), *host_,
                                                          environment_.transport,
                                                          listed ? listed->read_list : read_configured);
  const bool is_member = learn_members();
  if (listed) {
    cluster::AutoJoinConfig config = *listed;
    // If the server list has none of the stored addresses, use the listed ones. Without this, a cluster started from
    // copied disks would give clients the addresses of the original servers.
    config.list_decides_addresses = config.list_decides_addresses || listed_transport_->has_only_new_addresses();
    auto_join_ =
        std::make_unique<cluster::AutoJoin>(context_, std::move(config), member_sync_, *host_, plain_transport_);
  }
  if (listed && listed->is_authoritative) {
    unlisted_ = std::make_unique<cluster::UnlistedMembers>(context_, listed->read_list, member_sync_, plain_transport_);
  }
  if (is_member) {
    return {};
  }
  if (!listed) {
    return std::unexpected(removal_error());
  }
  // This node was removed, but is still in the operator's server list. It may be added again, so this is not an error.
  on_removed("its data directory records the removal");
  return {};
}

/// Fails if the data directory was created by a program that stores the cluster's membership in a different group. If
/// this program ran anyway, its membership group would start from the initial members, and so bring back removed ones.
Status Node::check_membership_owner(bool is_own_group) const {
  const std::vector<GroupId> stored = host_->absent_groups();
  const GroupId other = is_own_group ? kFirstGroup : MemberGroup::kGroup;
  if (!std::ranges::binary_search(stored, other)) {
    return {};
  }
  return fail(ErrorCode::foreign, "group " + std::to_string(other.value()) +
                                      " owns the membership of this cluster, and this program does not run it; "
                                      "use the program that created this data directory");
}

void Node::report_recovery() const {
  report_damage(host_->recovery(), context_.notify);
  for (const auto& [id, group] : groups_) {
    report_loss(id, host_->status(id), context_.notify);
  }
}

cluster::LogFacts Node::log_facts() const {
  if (membership_group_.is_none()) {
    return {.cluster = identity().cluster,
            .current = cluster::current_members(identity(), consensus::Membership(), identity().member_urls())};
  }
  const consensus::CoreStatus status = member_sync_.members().status();
  const bool has_entries = !status.term.is_none() || !status.last.is_none();
  cluster::CurrentMembers current = cluster::current_members(identity(), member_sync_.members());
  // Such a disk may have forgotten members, and has its own way back to them.
  if (const group::HistoryStatus history = host().history(); history.quarantine || history.is_rejoining) {
    current.has_lost_members = true;
  }
  return {.cluster = identity().cluster,
          .current = std::move(current),
          .has_history = has_entries || status.uncertain_tail || status.loss.kind != consensus::Loss::Kind::none};
}

Status Node::check_quarantine() const {
  if (!host_->history().quarantine) {
    return {};
  }
  const health::Finding finding = history_findings(*this).front();
  return fail(ErrorCode::foreign, finding.headline + "; " + finding.advice);
}

Status Node::start() {
  QUORATE_TRY(cloned_disk_guard_.check_start());
  QUORATE_TRY(host_->start());
  serving_.start();
  health_ = std::make_unique<HealthMonitor>(*this, events_);
  for (const health::Finding& finding : history_findings(*this)) {
    context_.notify({finding.kind == health::kRejoinFinding ? Severity::warning : Severity::error,
                     finding.headline,
                     {{"means", finding.impact}, {"do", finding.advice}},
                     finding.is_server_advice});
  }
  if (!check_quarantine()) {
    return {};
  }
  waits_for_ = services_.size() + 1;
  member_sync_.start([this] { on_part_ready(); });
  if (membership_group_.is_none()) {
    start_services();
    return {};
  }
  publisher_ = std::make_unique<Publisher>(*this, membership_group_, [this] { start_services(); });
  if (options_.auto_join || !options_.start.lists_only_itself()) {
    second_cluster_check_ = std::make_unique<SecondClusterCheck>(*this, plain_transport_);
  }
  if (move_ != nullptr) {
    move_->start();
  }
  return {};
}

void Node::publish_client_urls(std::vector<std::string> urls) {
  options_.published.client_urls = std::move(urls);
  if (publisher_ != nullptr) {
    publisher_->publish_again();
  }
}

void Node::start_services() {
  for (const auto& service : services_) {
    service->start([this, started = service.get()] {
      health_->on_ready(*started);
      on_part_ready();
    });
  }
}

void Node::on_part_ready() {
  --waits_for_;
  if (is_ready()) {
    events_.on_ready();
  }
}

// ---- groups ---------------------------------------------------------------------------------------------

std::vector<GroupId> Node::groups_with_records() const { return records_->groups(); }

group::GroupConfig Node::config_of(const GroupSpec& group) const {
  group::GroupConfig config{group.id, group.cores.value_or(options_.cores), options_.core};
  if (!config.factory.supports_quorum_sizes) {
    config.core.quorum_sizes = {};  // the sizes belong to the cluster's protocol, and this group runs another one
  }
  if (const std::optional<consensus::Membership>& first = group.first_members) {
    // A node that is not an initial member of the group learns the membership from the log, like a node that has
    // joined.
    config.core.initial_membership = first->contains(context_.self) ? *first : consensus::Membership();
    config.core.campaigns_at_once =
        group.is_seeded || (!first->voters.empty() && first->voters.front() == context_.self);
    if (group.is_seeded) {
      config.bootstrap_membership = {.voters = {context_.self}, .outgoing_voters = {}, .learners = {}};
      config.is_new = true;
    }
  }
  config.may_omit_members = group.may_omit_members;
  config.core.may_quiesce = group.may_quiesce && config.factory.ids_identify_prefix;
  if (group.has_weights) {
    config.core.initial_membership.weights = identity().weights;
  }
  return config;
}

service::GroupContext Node::group_context_of(const GroupSpec& group) {
  service::ServiceConfig config = options_.service;
  config.follows_members = true;
  config.quorum_sizes = config_of(group).core.quorum_sizes;
  return {.config = config,
          .group = group.id,
          .self = context_.self,
          .incarnation = incarnation_,
          .clock = environment_.clock,
          .loop = environment_.loop,
          .records = environment_.records,
          .traces = environment_.traces};
}

Status Node::start_group(const Service& owner, const GroupSpec& group, group::StateMachine& state_machine,
                         group::GroupEvents& events, service::MemberCalls* calls) {
  GroupObserver::Subject subject{.group = group.id, .is_quiet = group.is_quiet, .calls = calls};
  if (std::ranges::none_of(groups_, [&owner](const auto& one) { return one.second.owner == &owner; })) {
    subject.elections = &elections_of(owner);
  }
  if (calls_ == nullptr) {
    QUORATE_ASSERT(calls == nullptr, "the first group carries the calls of the node", group.id);
    open_calls(group.id);
    subject.calls = calls_.get();
  }
  if (group.members != nullptr) {
    QUORATE_ASSERT(membership_group_.is_none() && owner.owns_membership(), "one group owns the membership", group.id);
    membership_group_ = group.id;
    member_sync_.set_members(*group.members);
    subject.history = &history_;
    consistency_ = std::make_unique<ConsistencyCheck>(*this, options_.comparison, *calls_, group.id,
                                                      options_.host.mesh.instance.start);
    subject.on_members_restored = [this] { on_members_restored(); };
  }
  auto observer = std::make_unique<GroupObserver>(*this, std::move(subject), state_machine, events);
  QUORATE_TRY(host_->add_group(config_of(group), state_machine, *observer));
  groups_[group.id] = {
      .owner = &owner, .observer = std::move(observer), .quorum_sizes = config_of(group).core.quorum_sizes};
  return {};
}

void Node::open_calls(GroupId carrier) {
  const auto send = [this, carrier](NodeId to, Buffer message) {
    return host_->replica(carrier).send_service_message(to, std::move(message));
  };
  calls_ = std::make_unique<service::MemberCalls>(
      service::CallChannel{.self = context_.self,
                           .incarnation = incarnation_,
                           .clock = environment_.clock,
                           .loop = environment_.loop,
                           .cluster_version = [this] { return host_->known_cluster_version(); },
                           .send = send});
  stop_check_ = std::make_unique<CanStopCheck>(*this, *calls_);
}

Status Node::start_following_group(const Service& owner, const GroupSpec& group, service::ReplicatedService& service) {
  QUORATE_TRY(start_group(owner, group, service.state_machine(), service.events(), service.member_calls()));
  service.attach(host_->replica(group.id));
  member_sync_.add({group.id, owner.name(), service, host_->replica(group.id), config_of(group).core.quorum_sizes});
  return {};
}

Status Node::start_cells(const Service& owner, GroupId group, group::CellStateMachine& state_machine,
                         group::CellEvents& events) {
  QUORATE_TRY(host_->add_cells(config_of({.id = group}), state_machine, events));
  groups_[group] = {.owner = &owner};
  return {};
}

Status Node::remove_group(GroupId group, Callback<> removed) { return leave_group(group, removed, false); }
Status Node::retire_group(GroupId group, Callback<> removed) { return leave_group(group, removed, true); }

Status Node::leave_group(GroupId group, Callback<> removed, bool leaves_tombstone) {
  if (group == membership_group_) {
    return fail(ErrorCode::invalid, "group " + std::to_string(group.value()) + " owns the cluster's membership");
  }
  member_sync_.remove(group);
  const auto on_removed = Callback<>::to<&Node::on_group_removed>(this, group.value());
  if (leaves_tombstone) {
    QUORATE_TRY(host_->retire_group(group, on_removed));
  } else {
    QUORATE_TRY(host_->remove_group(group, on_removed));
  }
  groups_[group].removed = removed;
  groups_[group].is_being_removed = true;
  return {};
}

void Node::on_group_removed(std::uint64_t group) {
  if (const Callback<> removed = groups_.extract(GroupId(group)).mapped().removed) {
    removed();
  }
}

std::vector<GroupId> Node::groups_of(const Service& service) const {
  std::vector<GroupId> ids;
  for (const auto& [id, group] : groups_) {
    if (group.owner == &service && !group.is_being_removed) {
      ids.push_back(id);
    }
  }
  return ids;
}

health::ElectionLog& Node::elections_of(const Service& service) {
  return elections_.try_emplace(service.name(), context_.self, context_.election_timeout).first->second;
}

bool Node::any_group(const std::function<bool(const consensus::CoreStatus&)>& is_so) const {
  return std::ranges::any_of(
      groups_, [&](const auto& group) { return !group.second.is_being_removed && is_so(host_->status(group.first)); });
}

// ---- members --------------------------------------------------------------------------------------------

/// Returns true even for a member that was removed from the cluster, until all groups have removed it too. A group may
/// need its vote until the new members have caught up. Also, an uncommitted removal may exist only in its own log.
bool Node::learn_members() {
  const auto counts_self = [this](const consensus::CoreStatus& status) {
    return status.membership.contains(context_.self) || status.is_changing_members;
  };
  return service::report_members(member_sync_.members().stored_urls(), context_.self, *host_) || any_group(counts_self);
}

MajorityClock::Sources Node::clock_sources() const {
  if (host_ == nullptr || !groups_.contains(membership_group_)) {
    return {};
  }
  return {host_->status(membership_group_).membership.voters, host_->links()};
}

void Node::on_members_restored() {
  // Stop if the restored membership shows that this node was removed. While health_ is null the node has not started
  // yet, and open() makes the same check for all groups.
  if (health_ != nullptr && !learn_members()) {
    on_removed(removal_error().text);
  }
}

Error Node::removal_error() const {
  return {ErrorCode::foreign, "the member has been permanently removed from the cluster: member " +
                                  hex(context_.self.value()) + " was removed from cluster " +
                                  hex(identity().cluster.value()) + " and cannot come back under this id" +
                                  (options_.advice_after_removal.empty() ? "" : "; " + options_.advice_after_removal)};
}

void Node::on_removed(std::string_view reason) {
  if (!std::exchange(is_removed_, true)) {
    events_.on_removed(reason);
  }
}

void Node::on_peer_rejected(NodeId peer, std::string_view reason) {
  context_.notify({Severity::warning, "peer rejected", {{"member", name_of(peer)}, {"why", std::string(reason)}}});
  if (auto_join_ != nullptr) {
    auto_join_->on_peer_rejected();
  }
}

void Node::on_refusal(NodeId peer, const peer::Refusal& refusal, bool is_ours) {
  if (const Status goes_on = is_ours ? Status() : cloned_disk_guard_.on_refused(refusal); !goes_on) {
    events_.on_failed(goes_on.error());
  }
  // If the peer knows this data directory, the disk was rolled back, which the host repairs.
  const bool is_from_stranger = is_ours && refusal.code == peer::RefusalCode::unknown_node && !refusal.knows_data_dir;
  if (is_from_stranger && log_facts().current.has_always_been_alone()) {
    events_.on_lost_data(cluster::lost_data_error(options_.start, "node " + hex(peer.value())));
  }
  events_.on_refusal(refusal.code, is_ours);
}

void Node::on_history_event(group::HistoryEvent event, NodeId prover) {
  switch (event) {
    case group::HistoryEvent::rolled_back:
      context_.notify({Severity::error,
                       "this member's disk was rolled back",
                       {{"witness", name_of(prover)},
                        {"means", "it waits for all voters, and is then repaired from the most recent log"}}});
      return;
    case group::HistoryEvent::repaired:
      context_.notify({Severity::warning,
                       "the rollback of this member's disk is repaired",
                       {{"means", "it has caught up; writes that only rolled-back disks had are lost"}}});
      history_.add(history::EventKind::recovery, "a rollback of the disk was repaired", health::kRollbackFinding);
      return;
    case group::HistoryEvent::must_restart:
      const Status sound = check_quarantine();
      events_.on_must_restart(
          sound ? Error{ErrorCode::busy, "this member's disk was rolled back, and its repair needs another start"}
                : sound.error());
  }
}

bool Node::has_all_groups() const {
  return waits_for_ == 0 && std::ranges::all_of(services_, &Service::has_all_groups);
}

bool Node::is_set_aside(GroupId group) const {
  return std::ranges::any_of(services_, [group](const auto& service) { return service->is_set_aside(group); });
}

void Node::on_link_event(NodeId peer, peer::LinkEvent event) {
  if (event == peer::LinkEvent::established) {
    cloned_disk_guard_.on_link_up();
  }
  events_.on_link_event(peer, event);
}

void Node::on_leader_moved(GroupId group, NodeId to, std::string_view reason) {
  context_.notify({Severity::info,
                   "transferring leadership to a better member",
                   {{"group", name_of(group)}, {"to", name_of(to)}, {"why", std::string(reason)}}});
}

group::JoinResponse Node::on_join_request(std::string_view question) {
  if (is_stopping_ && options_.auto_join) {
    // Make the joining server wait; a member that is not stopping will add it.
    return {.join_status = group::JoinStatus::awaited};
  }
  if (unlisted_ != nullptr && cluster::is_from_job(question)) {
    return {.join_status = unlisted_->respond_to_job(question)};
  }
  if (membership_group_.is_none()) {
    return {};
  }
  if (auto response = cluster::respond_to_founder(question, member_sync_.members(), *host_)) {
    return *std::move(response);
  }
  if (auto_join_ != nullptr) {
    return auto_join_->consider(question);
  }
  if (cluster::is_name(question)) {
    return {.listed_urls = cluster::urls_of(options_.start.listed, question)};
  }
  return events_.on_join_request(question);
}

/// Returns the members' names and URLs: as stored, as listed in zoo.cfg, and as other nodes report them. The stored
/// URLs are stale if a member moved while this node was down, or if hosts were renamed in zoo.cfg.
std::vector<peer::MemberNames> Node::member_names() {
  std::vector<peer::MemberNames> names =
      auto_join_ != nullptr ? auto_join_->listed_names() : events_.configured_names();
  if (move_ != nullptr) {
    std::ranges::move(move_->listed_names(), std::back_inserter(names));
  }
  for (const consensus::MemberUrls& member : host_->member_urls()) {
    names.push_back({member.node, name_of(member.node), member.urls});
    if (lookup_ != nullptr) {
      names.push_back({member.node, "", lookup_->reported_urls(member.node)});
    }
  }
  std::erase_if(names, [this](const peer::MemberNames& one) {
    return cluster::is_wildcard(one.urls) || (one.node.is_none() && auto_join_ == nullptr);
  });
  return names;
}

std::string Node::name_of(NodeId member) const {
  if (!membership_group_.is_none()) {
    if (std::string name = member_sync_.members().published_name(member).value_or(""); !name.empty()) {
      return name;
    }
  }
  const cluster::MemberIdentity* const first = identity().find(member);
  return first == nullptr || first->name.empty() ? hex(member.value()) : first->name;
}

std::string Node::name_of(GroupId group) const {
  const auto known = groups_.find(group);
  if (known == groups_.end() || known->second.owner == nullptr) {
    return group::is_range(group) ? "range " + std::to_string(group.value() & UINT32_MAX)
                                  : "group " + std::to_string(group.value());
  }
  const Service& owner = *known->second.owner;
  if (std::string name = owner.name_of(group); !name.empty()) {
    return name;
  }
  return owner.name() + (groups_of(owner).size() > 1 ? " (group " + std::to_string(group.value()) + ")" : "");
}

quorum::PhaseSizes Node::quorum_sizes_of(GroupId group) const {
  const auto known = groups_.find(group);
  return known == groups_.end() ? quorum::PhaseSizes() : known->second.quorum_sizes;
}

bool Node::is_unlisted(NodeId member) const { return unlisted_ != nullptr && unlisted_->contains(member); }

bool Node::may_be_unlisted(NodeId member) const { return unlisted_ != nullptr && unlisted_->may_contain(member); }

// ---- stop -----------------------------------------------------------------------------------------------

void Node::check_stop(NodeId member, std::function<void(const std::string& blocker)> done) {
  if (stop_check_ == nullptr) {
    done("this check needs a protocol with a log");
  } else {
    stop_check_->start_check(member, std::move(done));
  }
}

void Node::begin_graceful_stop() {
  is_stopping_ = true;
  if (move_ != nullptr) {
    move_->stop();
  }
  auto_join_.reset();
  unlisted_.reset();
  lookup_.reset();
  for (const auto& [id, group] : groups_) {
    if (!group.is_being_removed && host_->status(id).role == consensus::Role::leader) {
      host_->replica(id).transfer_leadership(NodeId());
    }
  }
}

bool Node::has_pending_requests() const { return std::ranges::any_of(services_, &Service::has_pending_requests); }

bool Node::leads_others() const {
  return any_group([](const consensus::CoreStatus& status) {
    return status.role == consensus::Role::leader && status.membership.voters.size() > 1;
  });
}

void Node::shut_down() {
  for (const auto& service : services_) {
    service->shut_down();
  }
}

}  // namespace quorate::node
