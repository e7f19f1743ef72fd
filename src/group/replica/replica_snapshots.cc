// The replica's part in snapshots: it connects the core to the snapshot sender and receiver, and switches to a received
// state.

#include <algorithm>
#include <memory>
#include <utility>
#include <variant>

#include "base/assert.h"
#include "base/match.h"
#include "group/conditions/condition_monitor.h"
#include "group/range_groups.h"
#include "group/replica/replica_impl.h"

namespace quorate::group {

using namespace consensus;  // this file uses the contract's types throughout

namespace {

/// Earlier releases forgot the runs of a lineage that an absent member needs, so their data proves nothing.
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

void ReplicaImpl::offer_snapshot(NodeId to, LogIndex index, bool replaces_payloads) {
  if (!stopped_ && !incoming_.is_installing()) {
    source_.offer(to, index, replaces_payloads);
  }
}

std::uint64_t ReplicaImpl::missing_disk_bytes(std::uint64_t stored_bytes, std::uint64_t more_bytes) const {
  return node_.conditions == nullptr ? 0 : node_.conditions->missing_for_own_copy(stored_bytes, more_bytes);
}

void ReplicaImpl::note_written(std::uint64_t bytes) {
  if (node_.conditions != nullptr) {
    node_.conditions->note_written(bytes);
  }
}

// ---- backups ------------------------------------------------------------------------------------------------

Lineage ReplicaImpl::applied_lineage() {
  return started_ && !stopped_ ? lineage_.up_to({applied(), log_.term_at(applied())}) : Lineage();
}

void ReplicaImpl::pin_records(Callback<PinnedRecords> to) {
  pins_.request_pin(applier_.applied(), to);
  node_.loop.defer(Callback<>::to<&ReplicaImpl::serve_pins>(this));
}

/// Serves the pending pin_records() calls, unless the switch to a received snapshot is not yet durable in the log.
/// Until it is, the old records stay in effect, but `write_progress.written` already refers to the snapshot's records.
void ReplicaImpl::serve_pins(std::uint64_t) {
  if (!stopped_ && !incoming_.is_installing()) {
    if (!state_machine_.has_partial_records()) {
      pins_.serve({group_, receiver_.present()}, write_progress.written);
    }
    applier_.views().on_written(write_progress.written, {group_, receiver_.present()}, node_.records);
  }
}

// ---- receiving ----------------------------------------------------------------------------------------------

void ReplicaImpl::process_effect(InstallSnapshot& effect) { incoming_.wanted = effect.id; }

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
/// docs/internals/design/ranges.md#ranges argues why this is safe.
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
    incoming_.lineage = started_ ? incoming_.lineage : offer.lineage;
    return !started_;
  }
  incoming_.wanted = {};
  handle(SnapshotOffered{from, offer.id});
  if (std::exchange(incoming_.wanted, {}) != offer.id) {
    return false;
  }
  incoming_.lineage = offer.lineage;
  return true;
}

bool ReplicaImpl::adopts(const SnapshotReceived& snapshot) {
  // The histories may have forked since the offer. The snapshot is then dropped, like the link to its sender.
  const LogSummary sender{.lineage = incoming_.lineage, .committed = snapshot.id.index};
  if (node_.history.is_checked && (status().role == consensus::Role::leader ||
                                   !lineage_.find_fork(lineage_.summarize(status().last), sender).is_none())) {
    return false;
  }
  // An old copy of a disk may predate all runs that the group remembers, and must heal by itself nevertheless.
  const bool is_old_copy = node_.history.is_rolled_back && rollback_ != RollbackRecovery::none;
  const bool needs_proof = node_.history.is_checked && node_.stored_version >= kKeepsNeededRunsVersion && !is_old_copy;
  if (needs_proof && lineage_.hides_fork(lineage_.summarize(status().last), incoming_.lineage)) {
    trace("group.snapshot_lacks_proof", lineage_.committed().value());
    node_.owner.quarantine({group_, lineage_.committed()});
    return false;
  }
  if (!started_) {
    if (!node_.owner.replace_payloads(group_, snapshot, encode_log_base(snapshot.membership, incoming_.lineage))) {
      return false;
    }
    log_.set_discarded(
        snapshot.id);  // the log drops these entries now, but the replica starts only when that is durable
    return true;
  }
  handle(snapshot);
  return incoming_.is_installing();
}

/// Installs a snapshot that was received in place of damaged log entries, and is already durably recorded in the log.
/// Also reports the snapshot's membership, because the new core starts after the snapshot and will not report it.
void ReplicaImpl::adopt_before_start() {
  adopt(log_.discarded());
  receiver_.on_adopted_durable();
  const ConfigurationChanged change{
      .membership = log_.base_membership(), .id = log_.discarded(), .committed = true, .member_urls = {}};
  node_.owner.on_configuration_changed(group_, change);
  events_.on_configuration_changed(change);
}

/// Switches the group to the received snapshot's state. A crash before the log frame that records this
/// (`incoming_.installing`) is durable brings back the complete old state. That is safe: a snapshot contains only
/// committed entries, and acknowledgements of later entries wait for the frame.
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
  if (stopped_ || !started_ || incoming_.is_installing()) {
    view->advance(StateView::Stage::lost);
    return;
  }
  applier_.views().add(view);
  applier_.views().on_applied(applier_.applied(), state_machine_);
  serve_pins(0);
}

}  // namespace quorate::group
