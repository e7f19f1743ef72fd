#include "library/service/member/hosted_replicas.h"

#include <algorithm>
#include <utility>

#include "group/restored_log.h"
#include "library/service/member_options.h"
#include "library/service/placement/group_mover.h"
#include "library/state/group_files.h"
#include "library/state/manifest.h"

namespace quorate::library {
namespace {

using node::ReplicaStage;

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

Status HostedReplicas::open() {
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

node::ReplicaFacts HostedReplicas::facts_of(GroupId id) const {
  using enum node::ReplicaFacts::Placement;
  const NodeId self = node_.identity().self;
  const cluster::GroupPlacement* const placed = table().placement_of(id);
  if (placed == nullptr || replicas_.stage_of(id) == ReplicaStage::logged) {
    return {.placement = here};  // a logged replica runs first, because the table may be older than it
  }
  if (placed->is_host(self)) {
    if (placed->origin.is_none()) {
      // A member is wanted again only after its deletion. If it is set aside, the table has gone back.
      return {.placement = here,
              .proof = node::Proof::given,
              .is_set_aside = is_table_current_ && replicas_.is_set_aside(id)};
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
node::Proof HostedReplicas::proof_for(GroupId id) const {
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
    return replicas_.is_set_aside(id) || is_recovered ? node::Proof::lacking : node::Proof::given;
  }
  const std::string& held = placed.is_deleted() ? placed.end : replica->testimony;
  group::LogHistory own = group::LogReader::of(node_.host().replica(id)).history();
  if (placed.is_deleted()) {
    own.committed = own.lineage.last().index;  // the lost voters may have committed all of the log
  }
  return held.empty() ? node::Proof::unknown : node::judge({&held, 1}, own);
}

void HostedReplicas::ask_for_proof(GroupId id) {
  const node::NodeContext& context = node_.context();
  Instant& next = replicas_.running(id)->next_request_for_proof;
  if (context.clock.now() >= next) {
    next = context.clock.now() + (replicas_.is_set_aside(id)
                                      ? kElectionTimeoutsBetweenSearchesForProof * context.election_timeout
                                      : context.election_timeout);
    survey_.ask(id, table().placement_of(id)->wanted.voters, [this, id](const ReplicaReports& reports) {
      for (const auto& [member, report] : reports) {
        const bool is_from_voter = report.group == id && table().placement_of(id)->wanted.is_voter(member);
        if (is_from_voter && !report.testimony.empty() && replicas_.running(id) != nullptr) {
          replicas_.running(id)->testimony = report.testimony;
          hooks_.schedule_tick(Duration());
        }
      }
    });
  }
  hooks_.schedule_tick(next - context.clock.now());
}

Status HostedReplicas::reconcile_all() {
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
        hooks_.schedule_tick(node_.context().election_timeout);
        break;
      case node::ReplicaAction::wait: hooks_.schedule_tick(node_.context().election_timeout); break;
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

Status HostedReplicas::start_replica(GroupId id) {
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
                          [this, id] { hooks_.on_changed(id); }, fence, on_snapshot_failure});
  replica.is_following = true;
  if (Status started = node_.start_following_group(owner_, spec, *replica.service); !started) {
    failed_starts_.push_back(std::move(owned));
    return started;
  }
  replicas_.on_started(id, std::move(owned));
  if (is_table_current_) {
    hooks_.schedule_tick(Duration());  // it may be placed elsewhere by now
  }
  return {};
}

/// Writes the first state of a recovered group. Its log begins only when that is durable, so a crash repeats the work.
void HostedReplicas::seed_replica(GroupId id) {
  const cluster::GroupPlacement& placed = *table().placement_of(id);
  GroupService* const origin = running_service(placed.origin);
  if (const Instant now = node_.context().clock.now(); now < next_seedings_[id]) {
    hooks_.schedule_tick(next_seedings_[id] - now);
  } else if (const std::optional<LogIndex> end = origin == nullptr ? LogIndex() : origin->replay_log()) {
    replicas_.on_creating(id);
    if (origin == nullptr || *end < placed.origin_end) {
      on_seeded(id.value(),
                fail(ErrorCode::corrupt, "it has lost entries since the plan; call Node::plan_recovery again"));
      return;
    }
    origin->seed(id, [this, id](const v1::Result<std::uint64_t>& seeded) {
      env::RecordStore& records = node_.environment().records;
      const Manifest manifest{group::kRestoredEntry.index, hooks_.is_on_disk(number_of(id))};
      const Status written = seeded ? write_manifest(records, {id, group::kFirstGeneration}, manifest)
                                    : fail(ErrorCode::io, seeded.error().text);
      written ? records.flush(Callback<Status>::to<&HostedReplicas::on_seeded>(this, id.value()))
              : on_seeded(id.value(), written);
    });
  }
}

void HostedReplicas::on_seeded(std::uint64_t id, Status flushed) {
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
    hooks_.schedule_tick(Duration());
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

Status HostedReplicas::retire_replica(GroupId id, const node::ReplicaFacts& facts) {
  QUORATE_TRY(replicas_.erase(id, facts, Callback<>::to<&HostedReplicas::on_retired>(this, id.value())));
  const GroupView group = view_of(number_of(id));
  Replica& replica = *replicas_.started(id);
  replica = {.service = std::move(replica.service)};
  replica.service->stop_serving(
      {v1::ErrorCode::stopped, group.id == id ? group.whereabouts() : group_text(id) + " has a new timeline"});
  return {};
}

void HostedReplicas::on_retired(std::uint64_t id) {
  GroupService& service = *replicas_.started(GroupId(id))->service;
  service.erase([this, &service, id] {
    last_sequences_[GroupId(id)] = service.last_sequence();
    replicas_.on_erased(GroupId(id));
    node_.context().notify({.message = "the files of a group were deleted", .fields = {{"group", std::to_string(id)}}});
    hooks_.schedule_tick(Duration());
  });
}

// ---- replicas that are set aside ------------------------------------------------------------------------

v1::Result<GroupId> HostedReplicas::set_aside_timeline_of(v1::GroupNumber number) const {
  for (const GroupId id : replicas_.set_aside_groups()) {
    if (number_of(id) == number && running_service(id) != nullptr) {
      return id;
    }
  }
  return v1::Error{v1::ErrorCode::refused,
                   "this member has set no replica of group " + std::to_string(number) + " aside"};
}

v1::Result<void> HostedReplicas::delete_set_aside(GroupId id) {
  node::ReplicaFacts facts = facts_of(id);
  facts.proof = node::Proof::given;
  if (replicas_.decide(id, facts) != node::ReplicaAction::retire) {
    return v1::Error{v1::ErrorCode::not_done, "this member has not caught up, or a recovery may need the replica"};
  }
  const Status begun = retire_replica(id, facts);
  return begun ? v1::Result<void>() : public_error(begun.error());
}

std::vector<health::Finding> HostedReplicas::findings() const {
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
  return findings;
}

// ---- timelines ------------------------------------------------------------------------------------------

bool HostedReplicas::is_timeline_confirmed(GroupId id) const {
  if (replicas_.is_set_aside(id)) {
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

bool HostedReplicas::requires_fence(GroupId id, NodeId peer) const {
  if (table().placement_of(id) == nullptr) {
    return false;
  }
  const consensus::Membership cluster = node_.member_sync().members().status().membership;
  return cluster.contains(peer) || !node_.host().has_group(id) ||
         !may_removed_member_vote(node_.host().status(id).membership, cluster);
}

// ---- lookups --------------------------------------------------------------------------------------------

const HostedReplicas::Replica& HostedReplicas::replica_of(GroupId id) const {
  const Replica* const replica = replicas_.started(id);
  return replica == nullptr ? no_replica_ : *replica;
}

GroupService* HostedReplicas::running_service(GroupId id) const {
  const Replica* const replica = replicas_.running(id);
  return replica == nullptr ? nullptr : replica->service.get();
}

bool HostedReplicas::has_data(GroupId id) const {
  const ReplicaStage stage = replicas_.stage_of(id);
  return !is_table_current_ || (stage != ReplicaStage::absent && stage != ReplicaStage::tombstone);
}

}  // namespace quorate::library
