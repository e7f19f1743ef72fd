// The replica's part in snapshots: it connects the core to the snapshot sender and receiver, and switches to a received
// state. Also decides how much of the log may be discarded, and which transfers are paced.

#include <algorithm>
#include <memory>
#include <utility>
#include <variant>

#include "base/assert.h"
#include "base/match.h"
#include "consensus/quorum/quorum.h"
#include "group/conditions/condition_monitor.h"
#include "group/range_groups.h"
#include "group/replica/replica_impl.h"
#include "group/state_machine/record_space.h"

namespace quorate::group {

using namespace consensus;  // this file uses the contract's types throughout

namespace {

/// Older members forget the runs of a lineage that an absent member needs.
constexpr Version kKeepsNeededRunsVersion = 6;

}  // namespace

void ReplicaImpl::on_snapshot_message(NodeId from, const SnapshotMessage& message) {
  if (stopped_) {
    return;
  }
  std::visit(Match{[&](const SnapshotOffer& one) { on_offer(from, one); },
                   [&](const SnapshotChunk& one) { receiver_.on_chunk(from, one.session, one); },
                   [&](const CompressedChunk& one) { receiver_.on_chunk(from, one.session, one); },
                   [&](const SnapshotProbe& one) { receiver_.on_probe(from, one); },
                   [&](const SnapshotChunkRequest& one) { sender_.on_chunk_request(from, one); },
                   [&](const SnapshotEnd& one) {
                     // The message may end an incoming or an outgoing transfer, and the session numbers of two nodes
                     // may collide. So receiver_ and sender_ each check whether the session is theirs.
                     receiver_.on_end(from, one);
                     sender_.on_end(from, one);
                   }},
             message);
}

// ---- how much of the log is kept ------------------------------------------------------------------------------

Term ReplicaImpl::term_at(LogIndex index) const {
  return index == discarded_.index ? discarded_.term : node_.log.term_of(group_, index).value_or(Term());
}

LogIndex ReplicaImpl::discardable() const {
  std::vector<LogHold> holds = node_.owner.poll_backup_holds(group_);
  for (LogHold& hold : holds) {
    if (!hold.after.is_none() && hold.after < discarded_.index) {
      hold.absence = Duration::max();  // this log can no longer continue the backup
    }
  }
  add_follower_holds(core_->status(), holds);
  LogUsage usage = node_.owner.log_usage();
  if (files_ != nullptr && usage.has_low_space) {
    fit_to_files(holds, usage);
  }
  LogIndex target(UINT64_MAX);
  for (const LogHold& hold : holds) {
    if (hold.after < target) {
      const LogSize size = retained_for(hold, limits_.retention, usage, state_machine_.snapshot_bytes());
      const LogIndex released =
          size == LogSize() ? LogIndex() : node_.log.tail_begin(group_, size.entries, size.bytes).previous();
      target = std::min(target, std::max(hold.after, released));
    }
  }
  return target;
}

/// A state in files may fill most of the disk. A member then has no room for a snapshot beside its own state, so the
/// log is its only way to catch up, and is kept until the reserve is near. A member that already needs a snapshot may
/// wait long for that room, and must not fill the other disks meanwhile.
void ReplicaImpl::fit_to_files(std::vector<LogHold>& holds, LogUsage& usage) const {
  const auto has_lost_log = [this](const LogHold& hold) { return hold.after < discarded_.index; };
  for (LogHold& hold : holds) {
    if (hold.reader != LogHold::Reader::backup && has_lost_log(hold)) {
      hold = {LogHold::Reader::absent_follower, hold.after, Duration::max()};
    }
  }
  const bool fits_twice = missing_disk_bytes(0, state_machine_.snapshot_bytes()) == 0;
  usage.has_low_space = fits_twice || !node_.conditions->is_clear_of_reserve();
}

std::uint64_t ReplicaImpl::missing_disk_bytes(std::uint64_t stored_bytes, std::uint64_t more_bytes) const {
  return node_.conditions == nullptr ? 0 : node_.conditions->missing_for_own_copy(stored_bytes, more_bytes);
}

void ReplicaImpl::note_written(std::uint64_t bytes) {
  if (node_.conditions != nullptr) {
    node_.conditions->note_written(bytes);
  }
}

/// A short outage must not cost a member on a slow link another snapshot. So the log waits for it as long as its last
/// snapshot took.
bool ReplicaImpl::counts_as_connected(NodeId node) const {
  return linked_since(node) ||
         node_.owner.absence_of(node) < std::min(sender_.last_delivery_time(node), limits_.snapshots.max_pause());
}

/// Only the leader knows the progress of each member. The others know the lowest match index, and attribute it to an
/// absent member if there is one.
void ReplicaImpl::add_follower_holds(const CoreStatus& status, std::vector<LogHold>& holds) const {
  std::optional<Duration> absence;
  for (const NodeId node : status.membership.all_nodes()) {
    if (node != self_ && !linked_since(node)) {
      absence = std::min(absence.value_or(Duration::max()), node_.owner.absence_of(node));
    }
  }
  const std::vector<MemberProgress> members = core_->progress();
  for (const MemberProgress& member : members) {
    if (counts_as_connected(member.node) && !sender_.index_for(member.node)) {
      // A new member may be below the minimum match index. If it is catching up from the log, it must be able to
      // finish.
      const bool uses_log = !member.settled.is_none() && member.settled >= discarded_.index;
      holds.push_back({LogHold::Reader::connected_follower,
                       uses_log ? member.settled : std::max(member.settled, status.min_match)});
    }
  }
  if (members.empty() && !absence) {
    holds.push_back({LogHold::Reader::connected_follower, status.min_match});
  }
  if (const std::optional<LogIndex> snapshot = sender_.oldest()) {
    holds.push_back({LogHold::Reader::connected_follower, *snapshot});
  }
  holds.push_back({LogHold::Reader::absent_follower, status.min_match, absence.value_or(Duration::max())});
}

// ---- pacing -------------------------------------------------------------------------------------------------

static bool is_quorum_without(NodeId left_out, const std::vector<NodeId>& nodes, const Membership& members) {
  const auto counts = [&](NodeId voter) { return voter != left_out && std::ranges::count(nodes, voter) > 0; };
  return quorum::has_quorum({members.voters, members.outgoing_voters, members.weights}, counts);
}

bool ReplicaImpl::is_catch_up(LogIndex first) const {
  if (first > applier_.applied()) {
    return false;
  }
  const LogIndex end = node_.log.tail_begin(group_, 0, 0);
  return first < end &&
         node_.log.tail_begin(group_, end.value() - first.value(), limits_.snapshots.pacing.usual_lag_bytes) > first;
}

/// Pacing must not cause a worse delay than it prevents. So it ends long before the entries that are kept for `node`
/// throttle writes or fill the log, and whenever commits need `node`.
bool ReplicaImpl::is_urgent(NodeId node, LogIndex first) const {
  constexpr std::uint64_t kPacedPart = 4;
  const CoreStatus status = core_->status();
  const bool keeps_many_bytes = throttle_.bytes_after(first) > limits_.throttle.snapshot_bytes / kPacedPart;
  const bool keeps_many_entries = status.last.value() > first.value() + limits_.retention.share.entries / kPacedPart;
  if (keeps_many_bytes || keeps_many_entries) {
    return true;
  }
  if (node_.owner.log_usage().is_full || has_pressure()) {
    return true;
  }
  return is_needed_for_quorum(node);
}

std::vector<NodeId> ReplicaImpl::up_to_date_members_without(NodeId node) const {
  const LogIndex commit = core_->status().commit;
  std::vector<NodeId> members = {self_};
  for (const MemberProgress& follower : core_->progress()) {
    if (follower.node != node && follower.match >= commit && !follower.is_in_repair && linked_since(follower.node)) {
      members.push_back(follower.node);
    }
  }
  // If a member's disk hangs or is full, the commit index may have stopped at its match index.
  std::erase_if(members, [this](NodeId member) {
    const NodeCondition* const condition = node_.conditions == nullptr ? nullptr : node_.conditions->find(member);
    return condition != nullptr && condition->cannot_lead();
  });
  return members;
}

bool ReplicaImpl::is_needed_for_quorum(NodeId node) const {
  return !is_quorum_without(NodeId(), up_to_date_members_without(node), core_->status().membership);
}

bool ReplicaImpl::has_redundancy_without(NodeId node) const {
  const std::vector<NodeId> others = up_to_date_members_without(node);
  const Membership membership = core_->status().membership;
  const auto may_fail = [&](NodeId other) { return is_quorum_without(other, others, membership); };
  return !others.empty() && std::ranges::all_of(others, may_fail);
}

// ---- sending ------------------------------------------------------------------------------------------------

void ReplicaImpl::process_effect(SendSnapshot& effect) {
  QUORATE_ASSERT(write_progress.written >= effect.min_index, "the engine has everything that the log discarded", group_,
                 write_progress.written, effect.min_index);
  if (files_ != nullptr) {
    open_snapshot(effect.to, effect.min_index, false);
    return;
  }
  const auto granted = Callback<>::to<&ReplicaImpl::on_snapshot_slot>(this, effect.to.value());
  if (!is_range(group_) || sender_.claim_slot(effect.to, granted)) {
    send_snapshot(effect.to, false);
  }
}

/// Called when a snapshot slot is granted, possibly after a long wait. The view of the records is pinned only now, so
/// that the snapshot is as recent as possible.
void ReplicaImpl::on_snapshot_slot(std::uint64_t number) {
  const NodeId to(number);
  if (linked_since(to) && core_->status().membership.contains(to)) {
    send_snapshot(to, false);
  } else {
    sender_.cancel_claim(to);
  }
}

void ReplicaImpl::offer_snapshot(NodeId to, LogIndex index, bool replaces_payloads) {
  if (stopped_ || !adopting_.is_none()) {
    return;
  }
  // A follower gets one snapshot at a time.
  if (sender_.index_for(to) || openings_.contains(to)) {
    return;
  }
  if (files_ != nullptr) {
    open_snapshot(to, index, replaces_payloads);
  } else if (write_progress.written >= index) {
    send_snapshot(to, replaces_payloads);
  }
}

/// Asks the state machine to prepare a snapshot for `to`. That may take minutes, so the transfer and its timeouts begin
/// only when the files are ready.
void ReplicaImpl::open_snapshot(NodeId to, LogIndex min_index, bool replaces_payloads) {
  openings_[to] = {min_index, replaces_payloads};
  if (sender_.waits_for_space(to)) {
    node_.loop.defer(Callback<>::to<&ReplicaImpl::skip_snapshot>(this, to.value()));
    return;
  }
  files_->open_snapshot(
      std::max(min_index, discarded_.index),
      Callback<std::shared_ptr<SnapshotFile>>::to<&ReplicaImpl::on_snapshot_opened>(this, to.value()));
}

void ReplicaImpl::on_snapshot_opened(std::uint64_t number, std::shared_ptr<SnapshotFile> file) {
  const NodeId to(number);
  const auto opening = openings_.extract(to);
  if (opening.empty() || stopped_) {
    return;
  }
  const auto [min_index, replaces_payloads] = opening.mapped();
  const LogIndex index = file == nullptr ? LogIndex() : file->index();
  if (!index.is_none() && index >= std::max(min_index, discarded_.index)) {
    const EntryId id{index, term_at(index)};
    QUORATE_ASSERT(!id.term.is_none(), "the log knows the term of a saved state", group_, index);
    sender_.begin(to,
                  {.id = id,
                   .membership = membership_at(index),
                   .replaces_payloads = replaces_payloads,
                   .lineage = lineage_up_to(id),
                   .size_bytes = file->size_bytes()},
                  file);
  } else if (!replaces_payloads) {
    handle(SnapshotSent{.to = to, .delivered = false, .index = LogIndex()});
  }
}

/// Sends the group's records in the storage engine as a snapshot, at the last index that was written to the engine.
void ReplicaImpl::send_snapshot(NodeId to, bool replaces_payloads) {
  const LogIndex index = write_progress.written;
  const Term term = term_at(index);
  QUORATE_ASSERT(!term.is_none(), "the log knows the term of the engine's last entry", group_, index);
  const RecordSpace space{group_, receiver_.present()};
  sender_.begin(to,
                {.id = {index, term},
                 .membership = membership_at(index),
                 .replaces_payloads = replaces_payloads,
                 .lineage = lineage_up_to({index, term})},
                node_.records.scan(space.first().view(), space.end_key().view()));
}

// ---- backups ------------------------------------------------------------------------------------------------

Lineage ReplicaImpl::applied_lineage() {
  return started_ && !stopped_ ? lineage_.up_to({applied(), term_at(applied())}) : Lineage();
}

void ReplicaImpl::pin_records(Callback<PinnedRecords> to) {
  pins_.request_pin(applier_.applied(), to);
  node_.loop.defer(Callback<>::to<&ReplicaImpl::serve_pins>(this));
}

/// Serves the pending pin_records() calls, unless the switch to a received snapshot is not yet durable in the log.
/// Until it is, the old records stay in effect, but `write_progress.written` already refers to the snapshot's records.
void ReplicaImpl::serve_pins(std::uint64_t) {
  if (!stopped_ && adopting_.is_none()) {
    if (!state_machine_.has_partial_records()) {
      pins_.serve({group_, receiver_.present()}, write_progress.written);
    }
    applier_.views().on_written(write_progress.written, {group_, receiver_.present()}, node_.records);
  }
}

// ---- receiving ----------------------------------------------------------------------------------------------

void ReplicaImpl::process_effect(InstallSnapshot& effect) { wanted_ = effect.id; }

/// Handles a snapshot offer. A replica that has not started yet is waiting for payloads lost to disk damage, and
/// accepts only a snapshot that replaces them. It ignores other offers, because after a refusal its next payload
/// request would only trigger a new offer. It also sticks to one sender, or two could preempt each other forever.
void ReplicaImpl::on_offer(NodeId from, const SnapshotOffer& offer) {
  if (node_.history.is_checked) {
    const LogIndex fork =
        lineage_.find_fork(lineage_.summarize(status().last), {.lineage = offer.lineage, .committed = offer.id.index});
    if (!fork.is_none()) {
      node_.owner.on_fork(from, {group_, fork});
      return;
    }
    commit_common_prefix(from, offer);
  }
  if (stopped_) {
    return;
  }
  const auto accepts_before_start = [&] {
    return offer.replaces_payloads && !receiver_.receives_from_other_than(from) &&
           node_.owner.on_snapshot_offered(group_, offer.id);
  };
  if (started_ || accepts_before_start()) {
    receiver_.on_offer(from, offer);
  }
}

/// Commits the part of the log that the offered snapshot contains. That part may bootstrap other groups, which are
/// not in the snapshot. The leader has discarded these entries, so no append can tell that they are committed.
/// docs/internals/decisions/ranges.md argues why this is safe.
void ReplicaImpl::commit_common_prefix(NodeId from, const SnapshotOffer& offer) {
  const CoreStatus own = status();
  if (!started_ || !is_range(group_) || !terms_rise_ || own.role == Role::leader) {
    return;
  }
  const EntryId common = last_common_entry(lineage_.summarize(own.last).lineage, offer.lineage.up_to(offer.id));
  if (common.index > own.commit) {
    trace("group.snapshot_commits_prefix", common.index.value());
    handle(SnapshotOffered{from, common});  // a core that has a snapshot's last entry commits it, and declines
  }
}

/// True if the replica accepts the offered snapshot. Normally the core decides. A snapshot that replaces lost payloads
/// bypasses the core, because it may come from any member, not only from a leader that has compared the logs.
bool ReplicaImpl::wants(NodeId from, const SnapshotOffer& offer) {
  if (offer.replaces_payloads) {
    offered_lineage_ = started_ ? offered_lineage_ : offer.lineage;
    return !started_;
  }
  wanted_ = {};
  handle(SnapshotOffered{from, offer.id});
  if (std::exchange(wanted_, {}) != offer.id) {
    return false;
  }
  offered_lineage_ = offer.lineage;
  return true;
}

bool ReplicaImpl::adopts(const SnapshotReceived& snapshot) {
  // The histories may have forked since the offer. The snapshot is then dropped, like the link to its sender.
  const LogSummary sender{.lineage = offered_lineage_, .committed = snapshot.id.index};
  if (node_.history.is_checked && (status().role == consensus::Role::leader ||
                                   !lineage_.find_fork(lineage_.summarize(status().last), sender).is_none())) {
    return false;
  }
  // An old copy of a disk may predate all runs that the group remembers, and must heal by itself nevertheless.
  const bool is_old_copy = node_.history.is_rolled_back && rollback_ != RollbackRecovery::none;
  const bool needs_proof = node_.history.is_checked && node_.cluster_version >= kKeepsNeededRunsVersion && !is_old_copy;
  if (needs_proof && lineage_.hides_fork(lineage_.summarize(status().last), offered_lineage_)) {
    trace("group.snapshot_lacks_proof", lineage_.committed().value());
    node_.owner.quarantine({group_, lineage_.committed()});
    return false;
  }
  if (!started_) {
    if (!node_.owner.replace_payloads(group_, snapshot, encode_log_base(snapshot.membership, offered_lineage_))) {
      return false;
    }
    discarded_ = snapshot.id;  // the log drops these entries now, but the replica starts only when that is durable
    return true;
  }
  handle(snapshot);
  return !adopting_.is_none();
}

/// Installs a snapshot that was received in place of damaged log entries, and is already durably recorded in the log.
/// Also reports the snapshot's membership, because the new core starts after the snapshot and will not report it.
void ReplicaImpl::adopt_before_start() {
  adopt(discarded_);
  receiver_.on_adopted_durable();
  const ConfigurationChanged change{
      .membership = base_membership_, .id = discarded_, .committed = true, .member_urls = {}};
  node_.owner.on_configuration_changed(group_, change);
  events_.on_configuration_changed(change);
}

/// Switches the group to the received snapshot's state. A crash before the log frame that records this (`adopting_`) is
/// durable brings back the complete old state. That is safe: a snapshot contains only committed entries, and
/// acknowledgements of later entries wait for the frame.
void ReplicaImpl::adopt(EntryId snapshot) {
  QUORATE_ASSERT(snapshot.index > applier_.applied(), "a snapshot brings a replica forward", group_, snapshot.index,
                 applier_.applied());
  state_machine_.adopt_restored();
  write_progress.written = snapshot.index;
  write_progress.flushing = snapshot.index;
  write_progress.durable = snapshot.index;
  reported_applied_ = snapshot.index;
  applier_.reset(snapshot.index);
  trace("group.snapshot_adopted", snapshot.index.value());
  serve_reads();
}

void ReplicaImpl::open_view(const std::shared_ptr<StateView>& view) {
  if (stopped_ || !started_ || !adopting_.is_none()) {
    view->advance(StateView::Stage::lost);
    return;
  }
  applier_.views().add(view);
  applier_.views().on_applied(applier_.applied(), state_machine_);
  serve_pins(0);
}

}  // namespace quorate::group
