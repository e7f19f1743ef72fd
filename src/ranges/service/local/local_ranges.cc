#include "ranges/service/local/local_ranges.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "codec/crc32c.h"
#include "codec/writer.h"
#include "group/state_machine/record_space.h"

namespace quorate::ranges {
namespace {

constexpr std::size_t kReconciliationsPerSlice = 64;
constexpr int kReconciliationsPerElectionTimeout = 10;
constexpr int kElectionTimeoutsBetweenSearchesForProof = 10;

/// True if the replica may have applied a split that is not durable yet. It must not be removed then: the host would
/// keep it running until the split is saved. Meanwhile the range could make it a voter again, and the pending removal,
/// which cannot be cancelled, would delete a voter.
/// That includes a split from before a restart, which the replica has yet to replay.
bool has_unsaved_split(const LocalRange& range, const ReplayBarrier& replay) {
  const bool replays = replay.is_replaying(range) && range.replica->status().loss.kind == consensus::Loss::Kind::none;
  return range.may_be_parent && (replays || !range.state_machine.is_descriptor_saved());
}

/// After a rollback, two splits may give one id to different children. So a child's lineage begins with a checksum of
/// the split's index and leadership, which identify the parent's entries up to there, except in Multi-Paxos.
/// `parent` may be null.
std::optional<std::uint32_t> checksum_of_split(const Claim* parent) {
  if (parent == nullptr) {
    return std::nullopt;
  }
  const group::Lineage::Run& run = parent->history.lineage.runs.back();
  return run.checksum.transform([&](std::uint32_t leadership) {
    codec::Writer place;
    place.u64(parent->range.value());
    place.u64(run.last.value());
    return codec::crc32c(place.view(), leadership);
  });
}

}  // namespace

LocalRanges::LocalRanges(Context& context, const RangeTableStateMachine& range_table, RangeEvents& events)
    : context_(context),
      table_state_machine_(range_table),
      range_table_(range_table.table()),
      events_(events),
      timer_(context.loop, Callback<>::to<&LocalRanges::reconcile_batch>(this)),
      later_timer_(context.loop, Callback<>::to<&LocalRanges::reconcile_again>(this)),
      split_timer_(context.loop, Callback<>::to<&LocalRanges::remove_blocking_replicas>(this)) {}

Status LocalRanges::open() {
  QUORATE_TRY(copies_.open());
  const auto own_range = [this](GroupId group) {
    return kind_of(range_of(group)) == context_.options.kind ? range_of(group) : RangeId();
  };
  QUORATE_TRY(replicas_.open([&own_range](GroupId group) { return !own_range(group).is_none(); }));
  env::RecordBatch half_removed;
  for (const GroupId group : context_.node.groups_with_records()) {
    const RangeId range = own_range(group);
    if (range_table_.gone.contains(range) && stage_of(range) != Stage::logged) {
      half_removed.erase_range(group::RecordSpace::first_of(group), group::RecordSpace::after_all(group));
    } else if (!range.is_none()) {
      QUORATE_TRY(add(range, {}));
    }
  }
  if (!half_removed.empty()) {
    QUORATE_TRY(context_.node.environment().records.write(std::move(half_removed)));
  }
  return {};
}

LocalRange* LocalRanges::find(RangeId range) const { return replicas_.running(group_of(range)); }

const LocalRange* LocalRanges::find(ByteView key) const {
  const auto after = by_start_.upper_bound(key);
  return after == by_start_.begin() ? nullptr : find(std::prev(after)->second);
}

std::vector<RangeId> LocalRanges::ids() const {
  std::vector<RangeId> ids;
  for (const GroupId group : replicas_.groups()) {
    if (replicas_.stage_of(group) == Stage::running) {
      ids.push_back(range_of(group));
    }
  }
  return ids;
}

bool LocalRanges::has_all_replicas() const {
  return follows_range_table_ && std::ranges::all_of(range_table_.ranges, [this](const auto& entry) {
           const Descriptor& listed = entry.second.descriptor;
           const LocalRange* local = find(listed.id);
           return local == nullptr ? !listed.has_member(context_.self)
                                   : local->descriptor().version <= listed.version || is_set_aside(listed.id);
         });
}

bool LocalRanges::is_outdated(const LocalRange& range) const {
  const RangeEntry* entry = range_table_.find(range.id);
  return !follows_range_table_ || is_set_aside(range.id) ||
         (entry == nullptr ? range_table_.gone.contains(range.id)
                           : entry->descriptor.is_later_than(range.descriptor()));
}

/// The old replicas of a recovered range must not commit an entry after the history that proves their erasure.
bool LocalRanges::may_campaign(const LocalRange& range) const {
  const RangeEntry* entry = range_table_.find(range.id);
  return follows_range_table_ && !is_set_aside(range.id) && !range_table_.replaced.contains(range.id) &&
         (entry == nullptr || entry->descriptor.members_index <= range.replica->status().last);
}

void LocalRanges::index_start(const LocalRange& range) {
  if (!range.state().is_uninitialized() && range.replica != nullptr) {
    RangeId& indexed = by_start_[range.descriptor().start];
    indexed = std::max(indexed, range.id);
  }
}

// ---- adding -------------------------------------------------------------------------------------------------

/// Adds a local replica. Its data in the record store determines whether it starts as newly created, starts
/// uninitialized, or resumes.
Status LocalRanges::add(RangeId id, RangeStart start) {
  auto range = std::make_unique<LocalRange>(id, context_.node.environment().records, events_);
  group::GroupConfig config{.group = group_of(id),
                            .factory = context_.options.cores,
                            .core = context_.node.options().core,
                            .is_new = start.is_new,
                            .may_be_uninitialized = true};
  config.core.initial_membership = {};
  config.core.quorum_sizes = {};
  config.core.may_quiesce = true;
  // The ranges that a split creates inherit the voters in the descriptor. Joint consensus ensures that a majority of
  // those voters has the split in its log.
  config.core.always_joint = true;
  config.core.campaigns_at_once = start.campaigns;
  if (const Result<LogIndex> applied = range->state_machine.recover(group::kFirstGeneration); applied == LogIndex(1)) {
    config.bootstrap_membership =
        consensus::Membership{.voters = range->descriptor().voters, .outgoing_voters = {}, .learners = {}};
    if (config.factory.ids_identify_prefix) {
      config.bootstrap_checksum = checksum_of_split(start.parent_claim.get());
    }
  }
  if (context_.options.on_replica) {
    context_.options.on_replica(range->state_machine);
  }
  group::Host& host = context_.node.host();
  QUORATE_TRY(host.add_group(std::move(config), range->state_machine, *range));
  range->replica = &host.replica(group_of(id));
  range->may_be_parent = range->replica->committed() > LogIndex(1);
  if (range->replica->status().loss.kind != consensus::Loss::Kind::none) {
    range->repaired_at.reset();
  }
  range->parent_claim = start.parent_claim;
  replay_.add(*range);
  ++context_.counts.replicas;
  LocalRange& added = *range;
  replicas_.on_started(group_of(id), std::move(range));
  events_.on_changed(added);
  events_.on_leader_changed(added);
  return {};
}

void LocalRanges::add_or_stop(RangeId id, RangeStart start) {
  if (const Status added = add(id, start); !added) {
    context_.node.stop_with(added.error());
  }
}

/// Creates the child of a split, and persists that the parent's log is committed up to the split. If a crash keeps the
/// child's log but loses its records, the parent can then apply the split again without a leader. A leader might
/// instead send it a snapshot that skips the split.
bool LocalRanges::create_child(LocalRange& parent, const Descriptor& child, LogIndex index) {
  if (parent.replica == nullptr && !context_.node.host().has_group(group_of(parent.id))) {
    return false;
  }
  const Stage stage = stage_of(child.id);
  if (stage == Stage::running || replicas_.is_being_erased(group_of(child.id))) {
    context_.trace("ranges.child_exists", child.id);
    return false;
  }
  if (range_table_.gone.contains(child.id) && stage == Stage::absent) {
    // Do not create a child that the range table lists as gone. This node may have hosted and removed it already, and
    // cannot tell, because no tombstone is kept for a gone range.
    return false;
  }
  group::Replica& replica = context_.node.host().replica(group_of(parent.id));
  replica.persist_commit(index);
  parent.may_be_parent = true;
  context_.trace(stage != Stage::absent ? "ranges.child_created_again" : "ranges.child_created", child.id);
  if (to_start_.empty()) {
    context_.loop.defer(Callback<>::to<&LocalRanges::start_new_children>(this));
  }
  // If this split is being replayed, the child may have existed on this node and lost its log to corruption. So the
  // child counts as new only if the parent cannot have applied this split before. An intact parent log does not prove
  // that, because the log may have been repaired just before the replay.
  const bool is_new =
      replica.status().loss.kind == consensus::Loss::Kind::none && parent.repaired_at && index > *parent.repaired_at;
  const Claim origin{parent.id,
                     {node::committed_part_of({group::LogReader::of(replica).history().lineage, index}), index}};
  replicas_.on_creating(
      group_of(child.id),
      {.is_new = is_new, .campaigns = parent.is_leader, .parent_claim = std::make_shared<Claim>(origin)});
  to_start_.push_back(child.id);
  return true;
}

void LocalRanges::start_new_children(std::uint64_t) {
  for (const RangeId child : std::exchange(to_start_, {})) {
    if (!context_.is_closed) {
      add_or_stop(child, replicas_.creation_of(group_of(child)));
    }
  }
}

/// Creates the replica of a range that does not come from a split. No parent range could recreate it after a crash, so
/// its records are made durable before its log starts.
bool LocalRanges::bootstrap(const RangeEntry& entry) {
  env::RecordBatch batch;
  if (entry.replaced_range.is_none()) {
    RangeStateMachine::bootstrap(entry.descriptor, nullptr, batch);
  } else if (!copies_.inherit(entry.descriptor, batch)) {
    return false;
  }
  env::RecordStore& records = context_.node.environment().records;
  if (const Status written = records.write(std::move(batch)); !written) {
    context_.node.stop_with(written.error());
    return true;
  }
  context_.trace("ranges.founded", entry.descriptor.id, entry.replaced_range.value());
  replicas_.on_creating(group_of(entry.descriptor.id));
  records.flush(Callback<Status>::to<&LocalRanges::on_bootstrapped>(this, entry.descriptor.id.value()));
  return true;
}

void LocalRanges::on_bootstrapped(std::uint64_t range, Status flushed) {
  const RangeId id(range);
  if (context_.is_closed) {
    return;
  }
  if (!flushed) {
    context_.node.stop_with(flushed.error());
    return;
  }
  const RangeEntry* entry = range_table_.find(id);
  add_or_stop(id, {.is_new = entry != nullptr && !entry->replaced_range.is_none(),
                   .campaigns = entry != nullptr && entry->descriptor.voters.front() == context_.self});
}

// ---- following the range table------------------------------------------------------------------------------

void LocalRanges::follow_range_table() {
  follows_range_table_ = true;
  reconcile_soon(RangeId());
}

void LocalRanges::reconcile_soon(RangeId range) {
  if (!follows_range_table_) {
    return;
  }
  timer_.arm_no_later_than(context_.now());
  if (!range.is_none()) {
    to_reconcile_.insert(range);
    return;
  }
  for (const auto& [id, entry] : range_table_.by_id) {
    to_reconcile_.insert(id);
  }
  for (const GroupId group : replicas_.groups()) {
    to_reconcile_.insert(range_of(group));
  }
}

void LocalRanges::reconcile_batch(std::uint64_t) {
  splits_.prune();
  for (std::size_t done = 0; done < kReconciliationsPerSlice && !to_reconcile_.empty() && to_start_.empty(); ++done) {
    const RangeId range = to_reconcile_.extract(to_reconcile_.begin()).value();
    if (!reconcile(range)) {
      to_reconcile_later_.insert(range);
      later_timer_.arm_no_later_than(context_.now() + context_.election_timeout / kReconciliationsPerElectionTimeout);
    }
  }
  if (!to_reconcile_.empty()) {
    timer_.arm_no_later_than(context_.now());
  }
}

void LocalRanges::reconcile_again(std::uint64_t) {
  to_reconcile_.merge(to_reconcile_later_);
  to_reconcile_later_.clear();
  reconcile_batch(0);
}

/// Proof may still arrive, for example from another leader.
void LocalRanges::reconcile_set_aside(std::uint64_t) {
  for (const GroupId group : replicas_.set_aside_groups()) {
    reconcile_soon(range_of(group));
  }
}

bool LocalRanges::reconcile(RangeId range) {
  const Facts facts = facts_of(range);
  const node::ReplicaAction action = replicas_.decide(group_of(range), facts);
  replicas_.on_action(group_of(range), action);
  switch (action) {
    case node::ReplicaAction::none: break;
    case node::ReplicaAction::wait: return false;
    case node::ReplicaAction::ask_for_proof: proofs_.ask(*find(range)); return false;
    case node::ReplicaAction::take_back:
      // The repair of this disk has skipped the replica, so a learner that needs one starts anew.
      if (!find(range)->replica->has_untrusted_state() || !delete_set_aside(range)) {
        replicas_.take_back(group_of(range));
        events_.on_leader_changed(*find(range));
      }
      break;
    case node::ReplicaAction::set_aside:
      if (!facts.is_set_aside) {
        replicas_.set_aside(group_of(range));
        events_.on_leader_changed(*find(range));
      }
      set_aside_timer_.arm_no_later_than(context_.now() +
                                         kElectionTimeoutsBetweenSearchesForProof * context_.election_timeout);
      break;
    case node::ReplicaAction::create: return bootstrap(*range_table_.find(range));
    case node::ReplicaAction::retire:
    case node::ReplicaAction::remove: erase(range, facts); break;
    case node::ReplicaAction::start:
      context_.trace(stage_of(range) == Stage::tombstone ? "ranges.replica_returned" : "ranges.added_uninitialized",
                     range);
      // Never mark the replica as new, not even a learner: it may have been a voter earlier, and disk corruption may
      // have destroyed the tombstone with its votes.
      add_or_stop(range, {.is_new = false});
  }
  return true;
}

/// Also notes on a running replica why it is kept. A log without records has no state that anybody could read, and
/// needs no proof.
node::ReplicaFacts LocalRanges::facts_of(RangeId range) {
  Facts facts = placement_of(range);
  LocalRange* const local = find(range);
  if (local == nullptr) {
    facts.proof = node::Proof::given;
    return facts;
  }
  facts.is_set_aside = is_set_aside(range);
  const bool is_due = !facts.is_needed || (facts.is_set_aside && facts.placement == Facts::Placement::here);
  const node::Proof proof = is_due || local->kept.for_proof ? proofs_.take_proof_for(*local) : node::Proof::unknown;
  facts.proof = is_due ? proof : node::Proof::unknown;
  local->kept.for_proof = is_due && facts.proof != node::Proof::given;
  return facts;
}

/// The facts apart from the proof.
node::ReplicaFacts LocalRanges::placement_of(RangeId range) {
  using enum Facts::Placement;
  LocalRange* const local = find(range);
  const RangeEntry* const entry = range_table_.find(range);
  if (entry == nullptr) {
    return range_table_.gone.contains(range) ? Facts{.placement = gone, .is_needed = is_needed(range, nullptr)}
                                             : Facts();
  }
  if (const Descriptor& listed = entry->descriptor; !listed.has_member(context_.self)) {
    return local == nullptr || has_left(*local, listed)
               ? Facts{.placement = elsewhere, .is_needed = is_needed(range, &listed)}
               : Facts();
  }
  if (local == nullptr) {
    return {.placement = here, .source = source_of(*entry)};
  }
  local->kept.for_recovery = false;
  return {.placement = here};
}

node::ReplicaFacts::Source LocalRanges::source_of(const RangeEntry& entry) {
  const bool has_log = stage_of(entry.descriptor.id) == Stage::logged;
  if (entry.is_bootstrapped && (entry.replaced_range.is_none() || !has_log)) {
    return Facts::Source::local;
  }
  // A replica that does not have the range's keys yet may replay a merge, and then the split that creates the range.
  const bool may_be_replayed = has_log && is_any_replaying();
  return may_be_replayed || may_come_from_local_split(entry.descriptor) ? Facts::Source::parent : Facts::Source::leader;
}

/// True if this node must keep its data of a range that is placed elsewhere (invariants 2, 4 and 5). `listed` is null
/// if the range is gone.
bool LocalRanges::is_needed(RangeId range, const Descriptor* listed) {
  if (listed == nullptr && !table_state_machine_.is_durably_gone(range)) {
    return true;
  }
  LocalRange* const local = find(range);
  if (local == nullptr) {
    return stage_of(range) == Stage::logged && is_any_replaying();
  }
  if (listed != nullptr && (may_have_returned(*local, *listed) || has_unsaved_split(*local, replay_))) {
    return true;
  }
  local->kept.for_recovery = copies_.is_needed(*local);
  return local->kept.for_recovery || !may_give_up(*local, listed);
}

/// True if this node is no longer a member of the range. The range table's descriptor `listed` does not include this
/// node, but may be stale: the range may have added the node again. A replica that has applied another entry in place
/// of that membership has forked, and cannot learn of its removal.
bool LocalRanges::has_left(const LocalRange& range, const Descriptor& listed) const {
  const consensus::CoreStatus status = range.replica->status();
  const bool has_forked =
      range.descriptor().members_index < listed.members_index && range.state_machine.applied() >= listed.members_index;
  return range.descriptor().members_index <= listed.members_index &&
         (has_forked || status.commit < listed.members_index || !status.membership.is_voter(context_.self));
}

/// True if the range may have added this node again after the membership in `listed`: the replica's log continues past
/// that membership, and has this node as a member. The later entries may be committed, or just a deposed leader's
/// leftovers. After a crash of all voters nobody can tell which, and a majority may need this log. So the replica is
/// kept until the range has a leader that this replica does not hear from.
bool LocalRanges::may_have_returned(const LocalRange& range, const Descriptor& listed) const {
  const consensus::CoreStatus status = range.replica->status();
  const bool is_member_by_later_entry = status.last > listed.members_index && status.membership.contains(context_.self);
  return is_member_by_later_entry && !(range.leader.is_none() && events_.has_leader(range.id));
}

/// True if a split of a local replica may still create `range`. A false negative starts `range` uninitialized, which
/// discards any log that this node has for it. So if there is such a log, all local replicas are checked as possible
/// ancestors. Otherwise a mistake costs only a snapshot, so only the replica that holds `range.start` is checked.
bool LocalRanges::may_come_from_local_split(const Descriptor& range) const {
  const auto is_ancestor = [&](const LocalRange& other) {
    const Descriptor& older = other.descriptor();
    const bool has_ended = (other.kept.for_recovery || other.kept.for_proof) && other.replica != nullptr &&
                           other.state_machine.applied() >= other.replica->committed();
    const bool covers_older_version =
        !other.state().is_uninitialized() && older.contains(range.start) && older.version < range.version;
    if (!covers_older_version) {
      return false;
    }
    return !other.kept.for_children && !range_table_.replaced.contains(other.id) && !has_ended;
  };
  if (splits_.may_create(range)) {
    return true;
  }
  if (stage_of(range.id) == Stage::logged) {
    return replicas_.any_started(is_ancestor);
  }
  // A range that has changed its members does not wait for a lagging parent.
  const LocalRange* left = find(range.start);
  return range.members_index == LogIndex(1) && left != nullptr && is_ancestor(*left);
}

/// True while some replica is still replaying its log. Until then, the log of a range without records must be kept,
/// even if the range has moved off this node: a replayed split may recreate the range, and the kept log may contain a
/// further split whose child does belong on this node.
bool LocalRanges::is_any_replaying() { return !replay_.is_passed(replicas_); }

// ---- keeping enough copies ----------------------------------------------------------------------------------

bool LocalRanges::may_install_snapshot(LocalRange& range, const Descriptor& later) {
  return !is_set_aside(range.id) && may_give_up(range, &later);
}

/// True if the replica's data may be discarded. If the replica has missed a split, it still holds the keys of the new
/// ranges, and must keep them while those ranges need them (invariant 5 in local_ranges.h).
/// `later` is the range's descriptor after the missed entries; null if the range is gone.
bool LocalRanges::may_give_up(LocalRange& range, const Descriptor* later) {
  const Descriptor& own = range.descriptor();
  if (range.state_machine.has_pending_child_for(own.end)) {
    return false;  // the descriptor excludes the keys of an applied split's children, but only this replica has them
  }
  if (range.state().is_uninitialized()) {
    return true;
  }
  if (later != nullptr && (later->version <= own.version || later->end.empty())) {
    return true;
  }
  // Unapplied log entries may contain merges that extend the range. So the loop below continues past the range's end
  // key, as long as the ranges there have later versions than this replica.
  const bool may_have_merged = range.replica != nullptr && range.replica->status().last > range.state_machine.applied();
  range.kept.for_children = true;
  for (ByteView key = later == nullptr ? own.start : later->end;;) {
    const RangeEntry* entry = range_table_.find(key);
    const bool is_own_key = own.contains(key);
    if (!is_own_key && !may_have_merged) {
      break;
    }
    if (entry == nullptr || !entry->descriptor.contains(key)) {
      return false;  // the range table does not know the child yet
    }
    const Descriptor& replacement = entry->descriptor;
    // The table lists the same range here if its entry is stale, or if the child was merged back.
    const bool is_same_range = replacement.id == range.id;
    if (replacement.version <= own.version && !is_own_key) {
      break;
    }
    if (is_same_range ? replacement.version < later->version
                      : replacement.version <= own.version || needs_parents_copy(replacement)) {
      return false;
    }
    if (replacement.end.empty()) {
      break;
    }
    key = replacement.end;
  }
  range.kept.for_children = false;
  return true;
}

/// True if this node must keep its replica of a split's parent, because `child` may still need the keys in it. They are
/// not needed if the child's replica is durable on this node, or if the child has a leader and has committed an entry
/// (such as a membership change). The leader is required because a child without one may have lost its other copies.
bool LocalRanges::needs_parents_copy(const Descriptor& child) const {
  const LocalRange* local = find(child.id);
  const bool has_committed = child.members_index > LogIndex(1) || events_.has_committed(child.id);
  const auto runs_without_copy = [&] { return has_committed && events_.has_leader(child.id); };
  const auto lacks_durable_replica = [&] { return local == nullptr || !local->state_machine.is_descriptor_saved(); };
  return child.has_voter(context_.self) && !runs_without_copy() && lacks_durable_replica();
}

bool LocalRanges::blocks_split(RangeId child) const {
  const LocalRange* local = find(child);
  const RangeEntry* entry = range_table_.find(child);
  const bool is_empty_here = local != nullptr && local->state().is_uninitialized();
  return is_empty_here && entry != nullptr && needs_parents_copy(entry->descriptor);
}

/// True if unsafe recovery has replaced some keys of `range` with a new range that this node has yet to create from
/// its copy.
bool LocalRanges::has_pending_replacement(const Descriptor& range) const {
  auto at = range_table_.ranges.upper_bound(range.start);
  if (at != range_table_.ranges.begin() && std::prev(at)->second.descriptor.contains(range.start)) {
    --at;  // `range` may have been merged since, so the entry that covers its start key may begin earlier
  }
  for (; at != range_table_.ranges.end() && (range.end.empty() || at->first < range.end); ++at) {
    const Descriptor& replacement = at->second.descriptor;
    const bool is_own_replacement = !at->second.replaced_range.is_none() && replacement.has_voter(context_.self);
    if (is_own_replacement && replicas_.started(group_of(replacement.id)) == nullptr &&
        stage_of(replacement.id) != Stage::creating) {
      return true;
    }
  }
  return false;
}

/// Returns false, and calls `ready` later, if the split must wait because it would erase keys that a child or a
/// replacement range still needs (invariants 6 and 7 in local_ranges.h).
bool LocalRanges::may_split(LocalRange& parent, const Split& split, Callback<> ready) {
  parent.kept.for_children = false;
  parent.delayed_split.reset();
  splits_.release(parent.id);
  const RangeIds children{split.first_id, RangeId(split.first_id.value() + split.keys.size())};
  for (RangeId child = children.first; child < children.end; child = child.next()) {
    const bool is_replaced = range_table_.gone.contains(child) && has_pending_replacement(parent.descriptor());
    if (is_replaced || replicas_.is_being_erased(group_of(child)) || blocks_split(child)) {
      parent.delayed_split = {is_replaced ? DelayedSplit::Awaits::replacement : DelayedSplit::Awaits::erasure, ready};
      splits_.reserve(parent.id, children);
      split_timer_.arm_no_later_than(context_.now());
      return false;
    }
  }
  splits_.on_applied(parent.id);
  return true;
}

void LocalRanges::remove_blocking_replicas(std::uint64_t) {
  for (const auto& [parent, children] : std::map(splits_.reserved())) {
    bool awaits_erasure = false;
    for (RangeId child = children.first; child < children.end; child = child.next()) {
      if (blocks_split(child)) {
        context_.trace("ranges.uninitialized_yields_to_split", child);
        erase(child, {.placement = Facts::Placement::here,
                      .source = Facts::Source::parent,
                      .is_needed = !find(child)->state().is_uninitialized(),
                      .proof = node::Proof::given});
      }
      awaits_erasure |= replicas_.is_being_erased(group_of(child));
    }
    LocalRange* const range = find(parent);
    if (range != nullptr && range->waits_for_replacement() && has_pending_replacement(range->descriptor())) {
      split_timer_.arm_no_later_than(context_.now() + context_.election_timeout / kReconciliationsPerElectionTimeout);
    } else if (!awaits_erasure) {
      splits_.release(parent);
      if (range != nullptr && range->delayed_split) {
        std::exchange(range->delayed_split, std::nullopt)->resume();
      }
    }
  }
}

// ---- removing -----------------------------------------------------------------------------------------------

std::vector<const LocalRange*> LocalRanges::set_aside() const {
  std::vector<const LocalRange*> all;
  for (const GroupId group : replicas_.set_aside_groups()) {
    if (const LocalRange* const range = replicas_.running(group)) {
      all.push_back(range);
    }
  }
  return all;
}

/// The range may have added this node again as a learner. That replica then starts anew.
Status LocalRanges::delete_set_aside(RangeId range) {
  const std::string name = "range " + std::to_string(range.value());
  if (find(range) == nullptr || !is_set_aside(range)) {
    return fail(ErrorCode::not_found, "this node has set no replica of " + name + " aside");
  }
  Facts facts = follows_range_table_ ? placement_of(range) : Facts();
  if (facts.placement == Facts::Placement::here && !range_table_.find(range)->descriptor.has_voter(context_.self)) {
    facts = {.placement = Facts::Placement::elsewhere, .is_needed = false};
  }
  facts.proof = node::Proof::given;
  if (!node::erasing_stage(stage_of(range), facts)) {
    return fail(ErrorCode::busy, "the replica of " + name + " may be needed: a range with its keys has no leader");
  }
  erase(range, facts);
  return {};
}

void LocalRanges::erase(RangeId range, const Facts& facts) {
  const Callback<> erased = Callback<>::to<&LocalRanges::on_erased>(this, range.value());
  if (const Status begun = replicas_.erase(group_of(range), facts, erased); !begun) {
    context_.node.stop_with(begun.error());
    return;
  }
  context_.trace(stage_of(range) == Stage::retiring ? "ranges.replica_left" : "ranges.replica_of_gone_range", range,
                 context_.self.value());
  if (LocalRange* local = replicas_.started(group_of(range)); local != nullptr) {
    if (const auto indexed = by_start_.find(local->descriptor().start);
        indexed != by_start_.end() && indexed->second == range) {
      by_start_.erase(indexed);
    }
    --context_.counts.replicas;
    local->replica = nullptr;
    events_.on_leaving(*local);
  }
}

void LocalRanges::on_erased(std::uint64_t range) {
  replicas_.on_erased(group_of(RangeId(range)));
  proofs_.forget(RangeId(range));
  reconcile_soon(RangeId(range));
  if (!splits_.reserved().empty()) {
    split_timer_.arm_no_later_than(context_.now());
  }
}

}  // namespace quorate::ranges
