#include "library/service/member/member.h"

#include <algorithm>
#include <memory>
#include <tuple>
#include <utility>
#include <vector>

#include "base/text.h"
#include "library/state/marker_file.h"
#include "node/member_group.h"
#include "node/serving/readiness.h"

namespace quorate::library {
namespace {

constexpr std::string_view kStoppedMarker = "stopped";
constexpr std::string_view kRecoveringMarker = "recovering";

node::NodeOptions node_options_of(MemberConfig& config) {
  config.node.host.force_new_cluster = config.node.host.commits_forced_change = config.is_recovery;
  return std::move(config.node);
}

}  // namespace

Member::Member(MemberConfig config, const group::Environment& environment, MemberOwner& owner)
    : owner_(owner),
      group_config_(std::move(config.group)),
      is_recovery_(config.is_recovery),
      reports_members_(config.reports_members && !is_recovery_),
      addresses_(node_, std::move(config.listed), is_recovery_ ? nullptr : &environment.transport),
      node_(node_options_of(config),
            {environment.clock, environment.loop, environment.entropy, environment.files, addresses_,
             environment.records, environment.traces, environment.compressor},
            *this),
      changes_(node_, group_config_.timeout, [this](NodeId member) { return groups_->mover().demote(member); }) {}

Status Member::start() {
  QUORATE_TRY(check_markers());
  auto groups = std::make_unique<MemberGroups>(
      node_, group_config_,
      MemberGroups::Hooks{[this](v1::GroupNumber group) -> Workers& { return owner_.workers_of(group); },
                          [this](v1::GroupNumber group, NodeId leader) { on_leader(group, leader); },
                          [this] { schedule_member_report(); }});
  groups_ = groups.get();
  std::vector<std::unique_ptr<node::Service>> services;
  services.push_back(std::move(groups));
  QUORATE_TRY(node_.open(std::move(services)));
  QUORATE_TRY(node_.check_quarantine());
  if (is_recovery_ && node_.member_sync().members().status().last.is_none()) {
    return fail(ErrorCode::invalid, "this member has never received any data; recover another member");
  }
  if (is_recovery_) {
    QUORATE_TRY(owner_.check_recovery(node_.host().member_urls()));
    QUORATE_TRY(write_marker(node_.environment().files, kRecoveringMarker, ""));  // before the log is changed
    groups_->mover().close();  // take_over() must see which moves were unfinished
  }
  return node_.start();
}

Status Member::check_markers() const {
  const Result<std::optional<std::string>> stopped = read_marker(node_.environment().files, kStoppedMarker);
  QUORATE_TRY(stopped);
  if (*stopped) {
    return fail(ErrorCode::foreign, "this member has stopped permanently, as the file '" + std::string(kStoppedMarker) +
                                        "' in its directory records: " + **stopped);
  }
  const Result<std::optional<std::string>> recovering = read_marker(node_.environment().files, kRecoveringMarker);
  QUORATE_TRY(recovering);
  return *recovering && !is_recovery_
             ? fail(ErrorCode::foreign, "Options::directory has an unfinished recovery; call Node::recover again")
             : Status();
}

void Member::on_ready() {
  schedule_member_report();
  if (is_recovery_) {
    await_recovery(0);
  } else if (addresses_.is_own_stored()) {
    on_notice({.message = "ready", .fields = {{"name", node_.options().published.name}}});
  } else {
    address_timer_.arm(node_.context().clock.now());
  }
}

/// If members swap their addresses, each waits at a placeholder, which frees its old address.
void Member::announce_address(std::uint64_t) {
  const auto retry = [this](const v1::Result<void>&) {
    if (!stopped_) {
      address_timer_.arm(node_.context().clock.now() + node_.context().election_timeout);
    }
  };
  changes_.update(addresses_.own(), [this, retry](const v1::Result<void>& updated) {
    if (updated) {
      on_notice({.message = "ready at a new address", .fields = {{"address", addresses_.own().address}}});
    } else if (updated.error().code == v1::ErrorCode::refused) {
      on_notice({node::Severity::warning, "this member cannot take its new address", {{"why", updated.error().text}}});
      changes_.update({addresses_.own().name, hex(node_.identity().self.value()) + ".invalid:1"}, retry);
    } else {
      retry(updated);
    }
  });
}

// ---- recovery -------------------------------------------------------------------------------------------

/// Waits until the stored table and all logs have only this member. The next start then refuses the former members from
/// its first moment, before one of them can overwrite the forced changes.
void Member::await_recovery(std::uint64_t) {
  const Result<cluster::MemberTable> stored = node_.member_group()->stored_table();
  if (!stored) {
    on_failed(stored.error());
    return;
  }
  bool is_done = stored->members() == std::vector{node_.identity().self};
  for (const auto& [id, first_members] : node_.member_group()->listed_groups()) {
    const cluster::GroupPlacement* const placed = stored->placement_of(id);
    is_done &= (placed != nullptr && placed->is_deleted()) || take_over(id);
  }
  if (is_done) {
    node_.environment().records.flush(Callback<Status>::to<&Member::finish_recovery>(this));
  } else {
    recovery_timer_.arm(node_.context().clock.now() + node_.options().core.heartbeat_interval);
  }
}

/// True once the group runs on this member alone. A group of which this member has nothing is deleted instead, and one
/// of which it has only a part is recorded as lost.
bool Member::take_over(GroupId id) {
  const NodeId self = node_.identity().self;
  const GroupView group = groups_->view_of(number_of(id));
  if (group.id != id || group.is_deleted()) {
    return false;  // the stored table does not have that yet
  }
  if (!node_.host().has_group(id)) {
    return group.is_recovering();  // that needs the state machine, so it continues at the next start
  }
  const consensus::CoreStatus status = node_.host().status(id);
  const bool was_arriving =
      group.is_moving() && !group.placed->before.voters.empty() && !group.placed->before.contains(self);
  if (!was_arriving && status.membership.voters == std::vector{self} &&
      status.loss.kind == consensus::Loss::Kind::none) {
    return status.role == consensus::Role::leader && status.commit == status.last;
  }
  node_.member_group()->change_placement(
      status.last.is_none() ? cluster::MemberTable::placing(id, group.epoch(), {})
                            : cluster::MemberTable::replacing(id, group.epoch(), successor_of(id), {.origin = id}),
      step_deadline(node_.context()), {});
  return false;
}

/// The next id of the cluster also stops the former members that this one has never heard of (peer::MeshConfig).
void Member::finish_recovery(std::uint64_t, Status done) {
  done = done ? owner_.change_cluster(ClusterId(node_.identity().cluster.value() + 1)) : done;
  done = done ? remove_marker(node_.environment().files, kRecoveringMarker) : done;
  if (!done) {
    on_failed(done.error());
    return;
  }
  for (const auto& [id, placed] : node_.member_group()->table().placements()) {
    if (const GroupView group = groups_->view_of(number_of(id)); group.id == id && placed.is_deleted()) {
      on_notice({node::Severity::warning, "a group is not available", {{"why", group.whereabouts()}}});
    }
  }
  has_recovered_ = true;
  on_notice({node::Severity::warning, "this member is now the only member of its cluster"});
  begin_graceful_stop("the recovery has finished", Duration());
}

// ---- members and leaders --------------------------------------------------------------------------------

std::string Member::name_of(NodeId member) const {
  const std::vector<consensus::MemberUrls> all = node_.host().member_urls();
  const auto found = std::ranges::find(all, member, &consensus::MemberUrls::node);
  if (member.is_none()) {
    return "";
  }
  if (found == all.end()) {
    return node_.name_of(member);
  }
  return member_at(found->urls).name;
}

/// Responds to a Joiner (joiner.h) with the status of the member at `urls`.
/// - `not_listed`: it has run before, so it may not join again without its data.
/// - `no_data`: it is an initial member that has not started.
/// - `member`: its addition is committed, and it has not started.
/// - `awaited`: no member with these URLs is known yet.
group::JoinResponse Member::on_join_request(std::string_view urls) {
  const service::ClusterMembers& members = node_.member_sync().members();
  for (const consensus::MemberUrls& member : members.urls()) {
    if (member.urls != urls || !members.stored_urls().contains(member.node)) {
      continue;
    }
    if (members.published_name(member.node) || node_.host().has_known_incarnation(member.node)) {
      return {group::JoinStatus::not_listed};
    }
    return {members.status().membership.is_voter(member.node) ? group::JoinStatus::no_data : group::JoinStatus::member};
  }
  return {group::JoinStatus::awaited};
}

void Member::transfer_leadership(v1::GroupNumber group, const std::string& name, Done<void> done, Timeout timeout) {
  auto begin = [this, name, timeout, done = std::move(done)](v1::Result<GroupService*> open) mutable {
    if (!open) {
      done(open.error());
      return;
    }
    for (const consensus::MemberUrls& member : node_.member_sync().members().urls()) {
      if (member_at(member.urls).name == name) {
        (*open)->transfer_leadership(member.node, std::move(done), timeout);
        return;
      }
    }
    done(v1::Error{v1::ErrorCode::refused, "the cluster has no member '" + name + "'"});
  };
  groups_->with_group(group, name.size(), std::move(begin), timeout);
}

void Member::schedule_member_report() {
  if (reports_members_ && !stopped_) {
    members_timer_.arm_no_later_than(node_.context().clock.now() + node_.options().core.heartbeat_interval);
  }
}

void Member::report_members(std::uint64_t) {
  if (stopped_ || !node_.is_ready()) {
    return;
  }
  if (node_.member_sync().members().status().is_changing_members) {
    schedule_member_report();  // the change may yet be lost
    return;
  }
  const auto facts = [](const v1::MemberStatus& one) {
    return std::tie(one.name, one.address, one.is_voter, one.metadata);
  };
  std::vector<v1::MemberStatus> members = member_statuses();
  if (!std::ranges::equal(members, reported_members_, {}, facts, facts)) {
    reported_members_ = members;
    owner_.on_members(std::move(members));
  }
}

// ---- status and log -------------------------------------------------------------------------------------

v1::GroupStatus Member::status_of(v1::GroupNumber group) const {
  const consensus::CoreStatus core = groups_->core_status(group);
  const StateMachineStatus state_machine = groups_->state_machine_status(group);
  const GroupView view = groups_->view_of(group);
  const NodeId leader = stopped_ ? NodeId() : core.leader;
  return {.number = group,
          .leader = name_of(leader),
          .is_leader = !stopped_ && core.role == consensus::Role::leader,
          .term = core.term.value(),
          .applied = state_machine.applied,
          .version = state_machine.version,
          .stopped = state_machine.stopped ? state_machine.stopped : stopped_,
          .is_hosted = view.is_host(node_.identity().self),
          .placement = view.placed == nullptr ? std::nullopt : std::optional(view.names_in(view.placed->wanted)),
          .is_moving = view.is_moving(),
          .timeline = timeline_of(view.id)};
}

v1::NodeStatus Member::status() const {
  const node::ReadinessFacts facts{.has_started = node_.is_ready(),
                                   .is_stopping = stopped_.has_value(),
                                   .lacks_votes = node_.member_sync().lacks_votes(),
                                   .is_address_stored = addresses_.is_own_stored(),
                                   .has_stopped_state_machine = groups_->has_stopped_state_machine(),
                                   .poll_lag = [this] { return node_.serving().unready_reason(); }};
  v1::NodeStatus status{.name = node_.options().published.name,
                        .is_ready = node::readiness_of(facts).is_ready(),
                        .members = member_statuses(),
                        .stopped = stopped_};
  for (const v1::GroupNumber group : groups_->opened()) {
    status.groups.push_back(status_of(group));
  }
  return status;
}

std::vector<v1::MemberStatus> Member::member_statuses() const {
  const service::ClusterMembers& members = node_.member_sync().members();
  const consensus::Membership cluster = members.status().membership;
  // While the local replica waits for its first snapshot, its voter list is empty. In that case, report this node as a
  // non-voter of the group, and assume that the other nodes are voters.
  const auto votes_in_all_groups = [&](NodeId node) {
    return cluster.is_voter(node) &&
           std::ranges::all_of(node_.member_group()->listed_groups(), [&](const auto& listed) {
             if (node_.member_group()->table().placement_of(listed.first) != nullptr) {
               return true;
             }
             const consensus::Membership group = groups_->core_status(number_of(listed.first)).membership;
             return group.voters.empty() ? node != node_.identity().self : group.is_voter(node);
           });
  };
  service::PublishedMembers published = members.published();
  std::vector<v1::MemberStatus> statuses;
  // Just after joining, this member has no membership yet, so list the members whose URLs it learned from its peers.
  for (const consensus::MemberUrls& one : cluster.voters.empty() ? node_.host().member_urls() : members.urls()) {
    v1::Member member = member_at(one.urls);
    const std::vector<std::string>& metadata = published[one.node].client_urls;
    statuses.push_back({std::move(member.name), std::move(member.address), votes_in_all_groups(one.node),
                        members.is_linked(one.node), metadata.empty() ? "" : metadata.front()});
  }
  std::ranges::sort(statuses, {}, &v1::MemberStatus::name);
  return statuses;
}

void Member::on_notice(const node::Notice& notice) {
  std::string line(notice.message);
  for (const auto& [name, value] : notice.fields) {
    const std::uint64_t group = name == "group" ? parse_number(value).value_or(0) : 0;
    std::string shown = "members";
    if (group == 0) {
      shown = value;
    } else if (GroupId(group) > group_of(0)) {
      shown = std::to_string(number_of(GroupId(group)));
    }
    if (!shown.empty() && !(name == "do" && notice.is_server_advice)) {
      line.append(" ").append(name).append("=").append(shown.contains(' ') ? '"' + shown + '"' : shown);
    }
  }
  v1::Severity severity = v1::Severity::error;
  if (notice.severity == node::Severity::info) {
    severity = v1::Severity::info;
  } else if (notice.severity == node::Severity::warning) {
    severity = v1::Severity::warning;
  }
  owner_.on_log(severity, std::move(line), notice.topic);
}

/// Stops the member if a refusal shows that it has lost its data directory. Otherwise members with new directories
/// could form a second cluster.
void Member::on_refusal(peer::RefusalCode code, bool is_ours) {
  if (!is_ours && code == peer::RefusalCode::other_data_dir) {
    on_lost_data({});
  }
}

void Member::on_lost_data(const Error& /*reason*/) {
  if (!stopped_) {
    const std::string reason =
        "the cluster knows this member with another directory, so it has lost its data; call "
        "Node::remove_member and Node::add_member, and open it empty with Options::join";
    remember_stop(reason);
    on_failed({ErrorCode::foreign, reason});
  }
}

void Member::on_leader(v1::GroupNumber group, NodeId leader) {
  on_notice({.message = leader.is_none() ? "no leader is known" : "new leader",
             .fields = {{"group", std::to_string(group_of(group).value())}, {"leader", name_of(leader)}},
             .topic = node::Notice::Topic::leadership});
  owner_.on_leader(group, name_of(leader));
}

// ---- stop -----------------------------------------------------------------------------------------------

void Member::close() {
  if (!stopped_) {
    node_.begin_graceful_stop();
    begin_graceful_stop("the node was closed", node_.context().election_timeout);
  }
}

void Member::on_failed(const Error& reason) {
  failure_ = stopped_ ? failure_ : reason.code;
  on_notice({node::Severity::error, "this node is stopping", {{"why", reason.text}}});
  begin_graceful_stop(reason.text, Duration());
}

void Member::on_removed(std::string_view reason) {
  is_removed_ = true;
  remember_stop("it was removed from the cluster, or another member was recovered; see docs/library/operating.md");
  on_notice({node::Severity::error, "this member was removed from the cluster", {{"why", std::string(reason)}}});
  begin_graceful_stop("this member was removed from the cluster", Duration());
}

/// Otherwise members that were told to stop could form a majority again, while the member that told them is down.
void Member::remember_stop(const std::string& reason) {
  if (const Status written = write_marker(node_.environment().files, kStoppedMarker, reason); !written) {
    on_notice({node::Severity::error, "do not start this member again", {{"why", written.error().text}}});
  }
}

void Member::begin_graceful_stop(std::string reason, Duration timeout) {
  if (!stopped_) {
    const node::NodeContext& context = node_.context();
    groups_->explain_stop(reason);
    stopped_ = {v1::ErrorCode::stopped, std::move(reason)};
    end_by_ = context.clock.now() + timeout;
    timer_.arm(context.clock.now());
  }
}

void Member::end_when_idle(std::uint64_t) {
  const node::NodeContext& context = node_.context();
  const std::vector<peer::LinkStatus> links = node_.host().links();
  const bool has_others = links.empty() || std::ranges::any_of(links, &peer::LinkStatus::up);
  const bool may_wait = context.clock.now() < end_by_ && has_others;
  if (may_wait && (node_.leads_others() || groups_->has_pending_requests())) {
    timer_.arm(context.clock.now() + context.election_timeout / 200);
    return;
  }
  address_timer_.cancel();
  recovery_timer_.cancel();
  members_timer_.cancel();
  changes_.shut_down(is_removed_);
  node_.shut_down();
  owner_.on_ended();
}

}  // namespace quorate::library
