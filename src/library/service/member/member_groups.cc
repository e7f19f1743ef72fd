#include "library/service/member/member_groups.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include "base/text.h"
#include "group/restored_log.h"
#include "library/service/member_options.h"
#include "library/state/group_files.h"
#include "library/state/manifest.h"

namespace quorate::library {

using node::ReplicaStage;

namespace {

constexpr int kElectionTimeoutsBetweenSearchesForProof = 10;

/// True if every majority of `voters` shares a member with every majority of `others`.
bool majorities_intersect(const std::vector<NodeId>& voters, const std::vector<NodeId>& others) {
  const auto shared =
      std::ranges::count_if(voters, [&](NodeId voter) { return std::ranges::binary_search(others, voter); });
  const auto minority_of = [](const std::vector<NodeId>& nodes) { return (std::ssize(nodes) - 1) / 2; };
  return shared > minority_of(voters) + minority_of(others);
}

/// A removed member can never publish its start, and the group may need its vote to remove it too. It votes only if
/// the group has no quorum apart from the majority of the cluster that a recovery needs.
bool may_removed_member_vote(const consensus::Membership& group, const consensus::Membership& cluster) {
  return majorities_intersect(group.voters, cluster.voters) ||
         majorities_intersect(group.outgoing_voters, cluster.voters);
}

}  // namespace

MemberGroups::MemberGroups(node::Node& node, GroupConfig config, Hooks hooks)
    : node_(node),
      config_(std::move(config)),
      hooks_(std::move(hooks)),
      held_({.clock = node.context().clock,
             .loop = node.context().loop,
             .sweep_interval = node.options().core.heartbeat_interval},
            HeldCalls::OnSweep::to<&MemberGroups::release>(this)) {}

// ---- replicas -------------------------------------------------------------------------------------------

Status MemberGroups::open() {
  node_.member_group()->watch([this] { schedule_tick(Duration()); });
  node_.member_group()->serve_queries([this](ByteView query) {
    const std::optional<Buffer> version = versions_.respond(query);
    return version ? *version : survey_.respond(query);
  });
  report_problems(0);
  QUORATE_TRY(replicas_.open([](GroupId id) { return id > group_of(0); }));
  // A crash may have left files behind: while they were deleted, or while they were written for a recovery.
  std::vector<GroupId> ended = node_.host().retired_groups();
  for (const auto& [id, placed] : table().placements()) {
    const bool is_unneeded_timeline =
        placed.is_deleted() && timeline_of(id) > 0 && view_of(number_of(id)).placed->origin != id;
    if (is_unneeded_timeline && replicas_.stage_of(id) == ReplicaStage::absent) {
      ended.push_back(id);
    }
  }
  for (const GroupId id : ended) {
    QUORATE_TRY(GroupFiles(id, config_.files, node_.environment().files).remove_all());
  }
  return reconcile_all();
}

void MemberGroups::start(const std::function<void()>& ready) {
  is_table_current_ = true;
  held_.sweep();  // before a later call can overtake them
  schedule_tick(Duration());
  ready();
}

node::ReplicaFacts MemberGroups::facts_of(GroupId id) const {
  using enum node::ReplicaFacts::Placement;
  const NodeId self = node_.identity().self;
  const cluster::GroupPlacement* const placed = table().placement_of(id);
  if (placed == nullptr || replicas_.stage_of(id) == ReplicaStage::logged) {
    return {.placement = here};  // a logged replica runs first, because the table may be older than it
  }
  if (placed->is_host(self)) {
    if (placed->origin.is_none()) {
      // A member is wanted again only after its deletion. If it is set aside, the table has gone back.
      return {.placement = here, .proof = node::Proof::given, .is_set_aside = is_table_current_ && is_set_aside(id)};
    }
    return node::ReplicaFacts{is_table_current_ ? here : unknown, node::ReplicaFacts::Source::local};
  }
  // A removed member keeps its data, and its votes for as long as it runs.
  return {.placement = is_table_current_ ? elsewhere : unknown,
          .is_needed = running_service(id) != nullptr &&
                       (!table().published().contains(self) || view_of(number_of(id)).placed->origin == id),
          .proof = proof_for(id)};
}

/// For a replica that is placed elsewhere.
node::Proof MemberGroups::proof_for(GroupId id) const {
  const Replica* const replica = replicas_.running(id);
  if (replica == nullptr || !replicas_.needs_proofs()) {
    return node::Proof::given;
  }
  const cluster::GroupPlacement& placed = *table().placement_of(id);
  if (placed.is_deleted() && placed.end.empty()) {
    // An operator has deleted the group, unless the cluster version kept a recovery from storing the end. A recovered
    // timeline has no first members.
    const auto successor = table().groups().find(successor_of(id));
    const auto is_earlier_end = [&](const auto& one) {
      const cluster::GroupPlacement* const other = table().placement_of(one.first);
      return number_of(one.first) == number_of(id) && other != nullptr && !other->end.empty();
    };
    const bool is_recovered = successor != table().groups().end() && successor->second.voters.empty() &&
                              !view_of(number_of(id)).placed->is_deleted() &&
                              std::none_of(table().groups().begin(), successor, is_earlier_end);
    return is_set_aside(id) || is_recovered ? node::Proof::lacking : node::Proof::given;
  }
  const std::string& held = placed.is_deleted() ? placed.end : replica->testimony;
  group::LogHistory own = group::LogReader::of(node_.host().replica(id)).history();
  if (placed.is_deleted()) {
    own.committed = own.lineage.last().index;  // the lost voters may have committed all of the log
  }
  return held.empty() ? node::Proof::unknown : node::judge({&held, 1}, own);
}

void MemberGroups::ask_for_proof(GroupId id) {
  const node::NodeContext& context = node_.context();
  Instant& next = replicas_.running(id)->next_request_for_proof;
  if (context.clock.now() >= next) {
    next = context.clock.now() + (is_set_aside(id) ? kElectionTimeoutsBetweenSearchesForProof * context.election_timeout
                                                   : context.election_timeout);
    survey_.ask(id, table().placement_of(id)->wanted.voters, [this, id](const ReplicaReports& reports) {
      for (const auto& [member, report] : reports) {
        const bool is_from_voter = report.group == id && table().placement_of(id)->wanted.is_voter(member);
        if (is_from_voter && !report.testimony.empty() && replicas_.running(id) != nullptr) {
          replicas_.running(id)->testimony = report.testimony;
          schedule_tick(Duration());
        }
      }
    });
  }
  schedule_tick(next - context.clock.now());
}

Status MemberGroups::reconcile_all() {
  for (const auto& [id, first_members] : table().groups()) {
    const node::ReplicaFacts facts = facts_of(id);
    if (Replica* const replica = replicas_.running(id)) {
      replica->testimony.clear();
    }
    const node::ReplicaAction action = replicas_.decide(id, facts);
    replicas_.on_action(id, action);
    switch (action) {
      case node::ReplicaAction::none: break;
      case node::ReplicaAction::ask_for_proof: ask_for_proof(id); break;
      case node::ReplicaAction::take_back: replicas_.take_back(id); break;
      case node::ReplicaAction::set_aside:
        replicas_.set_aside(id);
        schedule_tick(node_.context().election_timeout);
        break;
      case node::ReplicaAction::wait: schedule_tick(node_.context().election_timeout); break;
      case node::ReplicaAction::create: seed_replica(id); break;
      case node::ReplicaAction::start: QUORATE_TRY(start_replica(id)); break;
      case node::ReplicaAction::retire:
      case node::ReplicaAction::remove: QUORATE_TRY(retire_replica(id, facts));
    }
    GroupService* const service = running_service(id);
    if (service != nullptr && table().placement_of(id) != nullptr &&
        std::exchange(replicas_.running(id)->is_following, false)) {
      node_.stop_following(id);
    }
    if (service != nullptr && table().groups().contains(successor_of(id))) {
      service->seal();
    }
  }
  return {};
}

Status MemberGroups::start_replica(GroupId id) {
  const v1::GroupNumber number = number_of(id);
  auto owned = std::make_unique<Replica>();
  Replica& replica = *owned;
  const node::GroupSpec spec{.id = id,
                             .first_members = table().groups().at(id),
                             .may_quiesce = config_.may_quiesce(number),
                             .may_omit_members = true,
                             .is_seeded = replicas_.stage_of(id) == ReplicaStage::creating};
  service::GroupContext context = node_.group_context_of(spec);
  context.config.first_sequence = last_sequences_[id];
  const TimelineFence fence{.is_confirmed = [this, id] { return is_timeline_confirmed(id); },
                            .is_required_of = [this, id](NodeId peer) { return requires_fence(id, peer); },
                            .on_required = [&replica] { replica.is_fence_required = true; }};
  const auto on_snapshot_failure = [this, id](const std::string& reason) {
    node_.context().notify({node::Severity::warning,
                            "cannot send a snapshot, so another member cannot catch up",
                            {{"group", std::to_string(id.value())}, {"why", reason}}});
  };
  replica.service =
      GroupService::make(context, config_,
                         {node_.environment().files, node_.environment().entropy, hooks_.workers_of(number), versions_,
                          [this, id] { on_changed(id); }, fence, on_snapshot_failure});
  replica.is_following = true;
  if (Status started = node_.start_following_group(*this, spec, *replica.service); !started) {
    failed_starts_.push_back(std::move(owned));
    return started;
  }
  replicas_.on_started(id, std::move(owned));
  if (is_table_current_) {
    schedule_tick(Duration());  // it may be placed elsewhere by now
  }
  return {};
}

/// Writes the first state of a recovered group. Its log begins only when that is durable, so a crash repeats the work.
void MemberGroups::seed_replica(GroupId id) {
  const cluster::GroupPlacement& placed = *table().placement_of(id);
  GroupService* const origin = running_service(placed.origin);
  if (const Instant now = node_.context().clock.now(); now < next_seedings_[id]) {
    schedule_tick(next_seedings_[id] - now);
  } else if (const std::optional<LogIndex> end = origin == nullptr ? LogIndex() : origin->replay_log()) {
    replicas_.on_creating(id);
    if (origin == nullptr || *end < placed.origin_end) {
      on_seeded(id.value(),
                fail(ErrorCode::corrupt, "it has lost entries since the plan; call Node::plan_recovery again"));
      return;
    }
    origin->seed(id, [this, id](const v1::Result<std::uint64_t>& seeded) {
      env::RecordStore& records = node_.environment().records;
      const Manifest manifest{group::kRestoredEntry.index, groups_.at(number_of(id)).type.is_on_disk};
      const Status written = seeded ? write_manifest(records, {id, group::kFirstGeneration}, manifest)
                                    : fail(ErrorCode::io, seeded.error().text);
      written ? records.flush(Callback<Status>::to<&MemberGroups::on_seeded>(this, id.value()))
              : on_seeded(id.value(), written);
    });
  }
}

void MemberGroups::on_seeded(std::uint64_t id, Status flushed) {
  const node::NodeContext& context = node_.context();
  if (is_stopped_) {
    return;
  }
  if (!flushed) {
    context.notify({node::Severity::error,
                    "cannot copy a group for its recovery",
                    {{"group", std::to_string(id)}, {"why", flushed.error().text}}});
    replicas_.on_creation_failed(GroupId(id));
    next_seedings_[GroupId(id)] = step_deadline(context);
    schedule_tick(Duration());
  } else if (const Status started = start_replica(GroupId(id)); started) {
    if (const GroupId origin = table().placement_of(GroupId(id))->origin; running_service(origin) != nullptr) {
      running_service(origin)->close_state_machine();
      replicas_.running(origin)->machine = Replica::Machine::closed;  // a later plan may need it again
    }
    context.notify(
        {node::Severity::warning, "a group continues from this member's copy", {{"group", std::to_string(id)}}});
  } else {
    node_.stop_with(started.error());
  }
}

Status MemberGroups::retire_replica(GroupId id, const node::ReplicaFacts& facts) {
  QUORATE_TRY(replicas_.erase(id, facts, Callback<>::to<&MemberGroups::on_retired>(this, id.value())));
  const GroupView group = view_of(number_of(id));
  Replica& replica = *replicas_.started(id);
  replica = {.service = std::move(replica.service)};
  replica.service->stop_serving(
      {v1::ErrorCode::stopped, group.id == id ? group.whereabouts() : group_text(id) + " has a new timeline"});
  return {};
}

void MemberGroups::on_retired(std::uint64_t id) {
  GroupService& service = *replicas_.started(GroupId(id))->service;
  service.erase([this, &service, id] {
    last_sequences_[GroupId(id)] = service.last_sequence();
    replicas_.on_erased(GroupId(id));
    node_.context().notify({.message = "the files of a group were deleted", .fields = {{"group", std::to_string(id)}}});
    schedule_tick(Duration());
  });
}

// ---- replicas that are set aside ------------------------------------------------------------------------

v1::Result<GroupId> MemberGroups::set_aside_timeline_of(v1::GroupNumber number) const {
  if (is_stopped_) {
    return stop_reason_;
  }
  for (const GroupId id : replicas_.set_aside_groups()) {
    if (number_of(id) == number && running_service(id) != nullptr) {
      return id;
    }
  }
  return v1::Error{v1::ErrorCode::refused,
                   "this member has set no replica of group " + std::to_string(number) + " aside"};
}

void MemberGroups::backup_set_aside(v1::GroupNumber number, v1::Path file, Done<std::uint64_t> done) {
  const v1::Result<GroupId> id = set_aside_timeline_of(number);
  if (!id) {
    done(id.error());
  } else if (!groups_.contains(number)) {
    done(v1::Error{v1::ErrorCode::refused, "open " + group_text(*id) + " with Node::group first"});
  } else if (view_of(number).is_host(node_.identity().self)) {  // a group has one state machine at a time
    done(v1::Error{v1::ErrorCode::refused, "move the new timeline of " + group_text(*id) + " off this member first"});
  } else if (copy_backups_.contains(*id)) {
    done(v1::Error{v1::ErrorCode::not_done, "an earlier call is still in progress"});
  } else {
    running_service(*id)->seal();
    copy_backups_.emplace(*id, CopyBackup{std::move(file), std::move(done)});
    schedule_tick(Duration());
  }
}

void MemberGroups::advance_copy_backups() {
  for (auto at = copy_backups_.begin(); at != copy_backups_.end();) {
    const auto next = std::next(at);
    const GroupId id = at->first;
    GroupService* const service = is_stopped_ ? nullptr : running_service(id);
    if (service == nullptr) {
      copy_backups_.extract(at).mapped().done(v1::Error{v1::ErrorCode::stopped, "the replica has stopped"});
    } else if (const auto failure = replica_of(id).failure ? replica_of(id).failure : service->status().stopped) {
      copy_backups_.extract(at).mapped().done(*failure);
    } else if (replica_of(id).machine == Replica::Machine::closed) {
      open_state_machine(id, [](const v1::Result<void>&) {});
    } else if (service->replay_log()) {
      CopyBackup backup = std::move(copy_backups_.extract(at).mapped());
      service->backup_copy(std::move(backup.file), std::move(backup.done));
    }
    at = next;
  }
  if (!copy_backups_.empty()) {
    schedule_tick(node_.options().core.heartbeat_interval);
  }
}

v1::Result<void> MemberGroups::delete_set_aside(v1::GroupNumber number) {
  const v1::Result<GroupId> id = set_aside_timeline_of(number);
  if (!id) {
    return id.error();
  }
  node::ReplicaFacts facts = facts_of(*id);
  facts.proof = node::Proof::given;
  if (replicas_.decide(*id, facts) != node::ReplicaAction::retire) {
    return v1::Error{v1::ErrorCode::not_done, "this member has not caught up, or a recovery may need the replica"};
  }
  const Status begun = retire_replica(*id, facts);
  return begun ? v1::Result<void>() : public_error(begun.error());
}

// ---- lookups --------------------------------------------------------------------------------------------

const MemberGroups::Replica& MemberGroups::replica_of(GroupId id) const {
  const Replica* const replica = replicas_.started(id);
  return replica == nullptr ? no_replica_ : *replica;
}

GroupService* MemberGroups::running_service(GroupId id) const {
  const Replica* const replica = replicas_.running(id);
  return replica == nullptr ? nullptr : replica->service.get();
}

bool MemberGroups::has_data(GroupId id) const {
  const ReplicaStage stage = replicas_.stage_of(id);
  return !is_table_current_ || (stage != ReplicaStage::absent && stage != ReplicaStage::tombstone);
}

bool MemberGroups::has_all_groups() const {
  return std::ranges::all_of(table().groups(), [this](const auto& listed) {
    const GroupView group = view_of(number_of(listed.first));
    return !group.is_host(node_.identity().self) || running_service(group.id) != nullptr;
  });
}

/// Blocks removals while a new group may be starting. The leader's safety check sees only the groups whose replicas it
/// already runs. It would miss a group that was just registered, and that group may need the removed member.
std::optional<std::string> MemberGroups::needs(NodeId member) const {
  const auto lacks_replica = [this](const auto& listed) {
    return table().placement_of(listed.first) == nullptr && running_service(listed.first) == nullptr;
  };
  if (node_.member_group()->may_list_more() || std::ranges::any_of(table().groups(), lacks_replica)) {
    return "a new group may be about to start";
  }
  return mover_.needs(member);
}

/// The status would not be enough. After a restart, a state machine runs until it reaches the entry that stops it. A
/// local read waits for that replay.
node::StateMachineProbes MemberGroups::probe_state_machines() {
  node::StateMachineProbes probes;
  for (const v1::GroupNumber number : opened()) {
    const GroupView group = view_of(number);
    if (running_service(group.id) == nullptr) {
      continue;
    }
    const auto has_responded = std::make_shared<std::atomic<bool>>(false);
    probes[group.id] = [has_responded] { return has_responded->load(); };
    if (GroupService* const service = serving(number)) {
      const auto done = [has_responded](const v1::Result<void>& read) { *has_responded = static_cast<bool>(read); };
      service->query(std::make_unique<Barrier>(done), ReadKind::local);
    }
  }
  return probes;
}

std::vector<std::string> MemberGroups::awaited_founders() const {
  std::vector<std::string> names;
  if (table().groups().empty() && !config_.bootstraps_with_majority) {
    for (const NodeId voter : node_.member_sync().members().status().membership.voters) {
      if (!table().published().contains(voter)) {
        names.push_back(node_.name_of(voter));
      }
    }
  }
  return names;
}

void MemberGroups::schedule_tick(Duration delay) {
  if (!is_stopped_) {
    timer_.arm_no_later_than(node_.context().clock.now() + delay);
  }
}

void MemberGroups::on_tick(std::uint64_t) {
  if (const Status synced = reconcile_all(); !synced) {
    node_.stop_with(synced.error());
    return;
  }
  for (const GroupId id : replicas_.groups()) {
    if (replica_of(id).machine == Replica::Machine::closed && running_service(id) && groups_.contains(number_of(id))) {
      // A replaced timeline needs its state machine only to seed the new one.
      const GroupView group = view_of(number_of(id));
      const auto seeds_new_timeline = [&] {
        return group.placed->origin == id && group.is_host(node_.identity().self) && !running_service(group.id);
      };
      if (group.id == id || seeds_new_timeline()) {
        open_state_machine(id, [](const v1::Result<void>&) {});
      }
    }
  }
  const Instant deadline = node_.context().clock.now() + node_.context().election_timeout;
  const bool is_founded = awaited_founders().empty();
  for (auto& [number, group] : groups_) {
    report_leader(number);
    if (!table().groups().contains(group_of(number))) {
      if (is_founded && !std::exchange(group.is_being_listed, true)) {
        node_.member_group()->list_group(group_of(number), deadline,
                                         service::ResponseCallback::to<&MemberGroups::on_listing_ended>(this, number));
      }
      schedule_tick(node_.options().core.heartbeat_interval);
    }
  }
  advance_copy_backups();
  held_.sweep();
  mover_.on_changed();
  hooks_.on_members();
}

void MemberGroups::on_listing_ended(std::uint64_t number, const service::Response& /*response*/) {
  groups_.at(static_cast<v1::GroupNumber>(number)).is_being_listed = false;
}

// ---- state machines -------------------------------------------------------------------------------------

void MemberGroups::open_group(v1::GroupNumber number, v1::detail::StateMachineType type, Done<void> done) {
  if (const Status checked = check_group_number(number); is_stopped_ || !checked) {
    done(is_stopped_ ? stop_reason_ : public_error(checked.error()));
    return;
  }
  if (!groups_.try_emplace(number, Group{std::move(type)}).second) {
    done(replica_of(number).failure.value_or(
        v1::Error{v1::ErrorCode::refused, "group " + std::to_string(number) + " is already open"}));
    return;
  }
  versions_.allow(number, groups_.at(number).type.allowed_version());
  const GroupView group = view_of(number);
  if (running_service(group.id) == nullptr || !group.is_host(node_.identity().self)) {
    schedule_tick(Duration());
    done({});
    return;
  }
  open_state_machine(group.id, [this, id = group.id, done = std::move(done)](const v1::Result<void>& opened) mutable {
    done(running_service(id) == nullptr ? v1::Result<void>() : opened);  // a group that has moved away stays open
  });
}

void MemberGroups::open_state_machine(GroupId id, Done<void> done) {
  auto on_any_worker = [this, id, &workers = hooks_.workers_of(number_of(id)),
                        done = std::move(done)](v1::Result<void> opened) mutable {
    workers.post(Worker::loop, [this, id, opened] { on_state_machine_opened(id, opened); });
    done(std::move(opened));
  };
  Replica& replica = *replicas_.running(id);
  replica.machine = Replica::Machine::loading;
  replica.service->open_state_machine(groups_.at(number_of(id)).type, std::move(on_any_worker));
}

void MemberGroups::on_state_machine_opened(GroupId id, const v1::Result<void>& opened) {
  if (running_service(id) == nullptr) {
    return;
  }
  if (opened) {
    replicas_.running(id)->machine = Replica::Machine::open;
    on_changed(id);
  } else {
    replicas_.running(id)->failure = {v1::ErrorCode::stopped, opened.error().text};
    report_stop(id);
  }
  held_.sweep();
}

void MemberGroups::report_stop(GroupId id) {
  Replica& replica = *replicas_.running(id);
  const std::optional<v1::Error> stopped = replica.failure ? replica.failure : replica.service->status().stopped;
  if (stopped && !is_stopped_ && !std::exchange(replica.has_reported_stop, true)) {
    node_.context().notify({node::Severity::error,
                            "a group has stopped on this member",
                            {{"group", std::to_string(id.value())}, {"why", stopped->text}}});
  }
}

std::uint64_t MemberGroups::backlog(v1::GroupNumber number) const {
  const GroupId id = view_of(number).id;
  if (!node_.host().has_group(id)) {
    return 0;
  }
  const group::Replica& replica = node_.host().replica(id);
  const LogIndex finished = std::min(state_machine_status(number).finished, replica.applied());
  return replica.committed().value() - finished.value();
}

/// Warns if a state machine is far behind its log. The log then keeps growing, because it must retain all unapplied
/// entries, and the other members do not slow down for this one.
void MemberGroups::report_backlog(GroupId id) const {
  constexpr std::uint64_t kManyEntries = 10'000;
  const v1::GroupNumber number = number_of(id);
  const bool runs = replica_of(id).machine == Replica::Machine::open && !state_machine_status(number).stopped;
  if (const std::uint64_t entries = backlog(number); entries >= (runs ? kManyEntries : 1) && id == view_of(number).id) {
    const char* message = "the log is growing because a group was not opened on this member";
    if (runs) {
      message = "the log is growing because a state machine is slower than its group";
    } else if (groups_.contains(number)) {
      message = "the log is growing because a state machine is not running";
    }
    node_.context().notify(
        {node::Severity::warning,
         message,
         {{"group", std::to_string(group_of(number).value())}, {"entries", std::to_string(entries)}}});
  }
}

void MemberGroups::report_problems(std::uint64_t) {
  constexpr int kElectionTimeoutsBetweenWarnings = 60;
  for (const GroupId id : replicas_.groups()) {
    report_backlog(id);
    versions_.report_blocked_upgrade(id);
  }
  const node::NodeContext& context = node_.context();
  report_timer_.arm(context.clock.now() + kElectionTimeoutsBetweenWarnings * context.election_timeout);
}

void MemberGroups::on_changed(GroupId id) {
  const Replica& replica = replica_of(id);
  if (replica.service != nullptr && !replica.is_following) {
    mover_.on_changed();
  }
  hooks_.on_members();
  if (table().groups().contains(successor_of(id)) || copy_backups_.contains(id)) {
    schedule_tick(Duration());  // a recovery or a backup may wait for this replica
  }
  if (replica.machine == Replica::Machine::open) {
    report_stop(id);
    report_leader(number_of(id));
  }
}

void MemberGroups::report_leader(v1::GroupNumber number) {
  const GroupService* const service = serving(number);
  const NodeId leader = service == nullptr ? NodeId() : service->announced_leader();
  if (leader != std::exchange(groups_.at(number).reported_leader, leader)) {
    hooks_.on_leader(number, leader);
  }
}

// ---- calls ----------------------------------------------------------------------------------------------

bool MemberGroups::is_timeline_confirmed(GroupId id) const {
  if (is_set_aside(id)) {
    return false;
  }
  if (is_table_current_) {
    return !table().groups().contains(successor_of(id));
  }
  if (table().placement_of(id) != nullptr || replica_of(id).is_fence_required) {
    return false;
  }
  // An old table may not even know that the group is placed, so its voters are compared too.
  const consensus::Membership cluster = node_.member_sync().members().status().membership;
  const consensus::Membership group = node_.host().status(id).membership;
  return cluster.contains(node_.context().self) ? group.voters == cluster.voters
                                                : may_removed_member_vote(group, cluster);
}

bool MemberGroups::requires_fence(GroupId id, NodeId peer) const {
  if (table().placement_of(id) == nullptr) {
    return false;
  }
  const consensus::Membership cluster = node_.member_sync().members().status().membership;
  return cluster.contains(peer) || !node_.host().has_group(id) ||
         !may_removed_member_vote(node_.host().status(id).membership, cluster);
}

GroupService* MemberGroups::serving(v1::GroupNumber number) const {
  const GroupView group = view_of(number);
  const Replica& replica = replica_of(group.id);
  const bool may_be_removed =
      !is_table_current_ && !node_.member_sync().members().status().membership.contains(node_.context().self);
  const bool has_left = is_table_current_ && !group.is_host(node_.identity().self) &&
                        table().published().contains(node_.identity().self);  // it may wait for a proof
  const bool serves = replica.machine == Replica::Machine::open && !has_left && !group.is_recovering() &&
                      !may_be_removed && is_timeline_confirmed(group.id);
  return serves ? replica.service.get() : nullptr;
}

std::optional<v1::Error> MemberGroups::refusal_of(v1::GroupNumber number) const {
  const GroupView group = view_of(number);
  return group.is_host(node_.identity().self) ? replica_of(number).failure
                                              : v1::Error{v1::ErrorCode::stopped, group.whereabouts()};
}

void MemberGroups::with_group(v1::GroupNumber number, std::size_t bytes, Done<GroupService*> call, Timeout timeout) {
  if (is_stopped_ || node_.is_stopping()) {
    call(replica_of(number).failure.value_or(stop_reason_));
  } else if (GroupService* const service = serving(number)) {
    call(service);
  } else if (std::optional<v1::Error> refusal = refusal_of(number)) {
    call(std::move(*refusal));
  } else if (held_.bytes() > config_.max_waiting_bytes) {
    call(v1::Error{v1::ErrorCode::not_done, "too many pending calls for a group that is starting"});
  } else {
    held_.add({number}, node_.context().clock.now() + timeout.value_or(config_.timeout), std::move(call), bytes);
  }
}

void MemberGroups::release(std::uint64_t, HeldCalls::Call& call, service::CallStatus status) {
  const Replica& replica = replica_of(call.group);
  if (const std::optional<v1::Error> refusal = refusal_of(call.group);
      refusal || status == service::CallStatus::stopped) {
    held_.pass(call.ticket, refusal.value_or(stop_reason_));
  } else if (GroupService* const service = serving(call.group)) {
    held_.pass(call.ticket, service);
  } else if (status == service::CallStatus::timed_out) {
    const std::string awaited = join(awaited_founders(), ", ");
    std::string reason;
    if (view_of(call.group).is_recovering()) {
      reason = "it is being recovered";
    } else if (replica.machine == Replica::Machine::open) {
      reason = "a majority of the cluster must confirm its timeline";
    } else if (replica.service != nullptr) {
      reason = "its state machine is loading";
    } else if (awaited.empty()) {
      reason = "its first start needs a majority that accepts this member; see Options::on_log";
    } else {
      reason =
          "a new cluster waits for all initial members, unless "
          "Options::bootstrap_with_majority is set; not known to have started: " +
          awaited;
    }
    held_.pass(call.ticket, v1::Error{v1::ErrorCode::not_done,
                                      "group " + std::to_string(call.group) + " has not started in time: " + reason});
  }
}

bool MemberGroups::has_pending_requests() const {
  return replicas_.any_started([](const Replica& replica) {
    return replica.machine == Replica::Machine::open && replica.service->pending() > 0;
  });
}

void MemberGroups::shut_down() {
  close();
  advance_copy_backups();
  held_.shut_down();
  admin_.shut_down();
  for (const GroupId id : replicas_.groups()) {
    if (const Replica* const replica = replicas_.started(id)) {
      replica->service->stop_serving(stop_reason_);
      on_changed(id);  // reports the end of its leadership
    }
  }
}

void MemberGroups::close() {
  report_timer_.cancel();
  is_stopped_ = true;
  timer_.cancel();
  mover_.close();
}

// ---- status ---------------------------------------------------------------------------------------------

std::vector<v1::GroupNumber> MemberGroups::opened() const {
  std::vector<v1::GroupNumber> numbers;
  for (const auto& [number, group] : groups_) {
    numbers.push_back(number);
  }
  return numbers;
}

StateMachineStatus MemberGroups::state_machine_status(v1::GroupNumber number) const {
  const GroupService* const service = running_service(view_of(number).id);
  StateMachineStatus status = service == nullptr ? StateMachineStatus() : service->status();
  status.stopped = status.stopped ? status.stopped : replica_of(number).failure;
  return status;
}

bool MemberGroups::has_stopped_state_machine() const {
  return std::ranges::any_of(groups_,
                             [this](const auto& one) { return state_machine_status(one.first).stopped.has_value(); });
}

consensus::CoreStatus MemberGroups::core_status(v1::GroupNumber number) const {
  const GroupId id = view_of(number).id;
  return node_.host().has_group(id) ? node_.host().status(id) : consensus::CoreStatus();
}

health::ServiceReport MemberGroups::health() const {
  std::vector<health::Finding> findings;
  for (const GroupId id : replicas_.set_aside_groups()) {
    const std::string subject =
        "member " + node_.options().published.name + " has set aside its replica of " + group_text(id);
    findings.push_back(
        {.kind = "replica_set_aside",
         .headline = subject,
         .impact = "it may have acknowledged commands that the group lacks, so it is kept. It serves nothing",
         .advice = "on this member, save it with Node::backup_set_aside. Only then call Node::delete_set_aside",
         .resolved_message = "the replica of " + group_text(id) + " is no longer set aside"});
  }
  for (const GroupId id : replicas_.unanswered_groups()) {
    findings.push_back(node::unanswered_finding(node_.options().published.name, group_text(id), group_text(id)));
  }
  return {.alarms = std::move(findings),
          .recovery_advice = "create a new cluster from backups, with Node::restore",
          .is_server_advice = false};
}

}  // namespace quorate::library
