#include "group/replica/core_driver.h"

#include "base/assert.h"
#include "group/conditions/condition_monitor.h"
#include "group/quorum_recovery.h"
#include "group/range_groups.h"
#include "group/repair/damage_assessment.h"

namespace quorate::group {

using namespace consensus;  // this file uses the contract's types throughout

namespace {

constexpr std::size_t kSpareBuffers = 8;

}  // namespace

CoreDriver::CoreDriver(ReplicaStart& start, HostContext& node)
    : group_(start.group),
      self_(start.self),
      node_(node),
      core_(std::move(start.core)),
      timers_(node.clock, node.loop, node.entropy, Callback<TimerKind>::to<&CoreDriver::on_timer>(this)),
      has_loss_(core_->status().loss.kind != Loss::Kind::none),
      log_repair_(std::move(start.repair_log)),
      last_generation_(start.last_generation),
      first_frame_(start.first_frame) {}

void CoreDriver::start() {
  QUORATE_ASSERT(!started_, "a replica starts once", group_);
  const bool is_frozen = node_.quorum_recovery != nullptr && node_.quorum_recovery->is_frozen() && !is_range(group_);
  if (stopped_ || is_frozen) {
    return;
  }
  QUORATE_ASSERT(!node_.history.is_quarantined, "a quarantined node runs no replica", group_);
  started_ = true;
  handling_ = true;
  core_->take_effects(effects_);
  executor_.admit(effects_, ready_);
  process_ready();
  finish_input();
  give_back_buffers();
  handling_ = false;
}

void CoreDriver::stop() {
  stopped_ = true;
  timers_.stop();
}

// ---- inputs ---------------------------------------------------------------------------------------------

void CoreDriver::begin_input() {
  QUORATE_ASSERT(!handling_, "a core is never entered twice", group_);
  handling_ = true;
  if (is_range(group_)) {
    borrow(ready_);
    borrow(effects_);
    core_->take_effects(effects_);  // no effects are pending, so this just swaps the buffer into the core
  }
}

void CoreDriver::end_input() {
  finish_input();
  give_back_buffers();
  handling_ = false;
  record_loss_repaired();
}

void CoreDriver::handle(const Input& input) {
  if (stopped_ || !started_) {
    return;
  }
  begin_input();
  step(input);
  end_input();
}

void CoreDriver::step(const Input& input) {
  QUORATE_ASSERT(!stopped_, "a stopped core gets no input", group_, input.index());
  core_->step(node_.clock.now(), input);
  process_effects();
}

void CoreDriver::process_effects() {
  core_->take_effects(effects_);
  executor_.admit(effects_, ready_);
  process_ready();
}

void CoreDriver::process_ready() {
  for (Effect& effect : ready_) {
    if (stopped_) {
      break;
    }
    process_effect(effect);
  }
  ready_.clear();
}

void CoreDriver::borrow(std::vector<Effect>& buffer) {
  if (buffer.capacity() == 0 && !node_.spare_effects.empty()) {
    buffer = std::move(node_.spare_effects.back());
    node_.spare_effects.pop_back();
  }
}

void CoreDriver::give_back(std::vector<Effect>& buffer) {
  QUORATE_ASSERT(buffer.empty(), "all effects were processed", group_);
  if (buffer.capacity() != 0 && node_.spare_effects.size() < kSpareBuffers) {
    node_.spare_effects.push_back(std::move(buffer));
  }
  buffer = std::vector<Effect>();
}

void CoreDriver::give_back_buffers() {
  if (is_range(group_)) {
    give_back(effects_);
    core_->take_effects(effects_);
    give_back(effects_);
    give_back(ready_);
  }
}

ParticipationFacts CoreDriver::participation_facts() const {
  return {.is_quarantined = node_.history.is_quarantined,
          .is_listening = node_.history.is_listening,
          .may_be_lost = node_.may_be_lost,
          .rollback = rollback_};
}

void CoreDriver::on_message(NodeId from, ByteView core_bytes, std::span<const Entry> entries) {
  if (vote_restriction(participation_facts()) == Restriction::none) {
    handle(Receive{from, core_bytes, entries, node_.conditions != nullptr && node_.conditions->has_room_for_entries()});
  }
}

void CoreDriver::on_durable(WriteSeq write_seq) {
  if (!stopped_ && started_) {
    confirm(write_seq);
  }
}

void CoreDriver::confirm(WriteSeq write_seq) {
  QUORATE_ASSERT(started_ && !stopped_, "only a running replica confirms a write", group_, write_seq);
  if (is_range(group_)) {
    borrow(ready_);
  }
  executor_.confirm(write_seq, ready_);
  process_ready();
  handle(Persisted{write_seq});
}

void CoreDriver::on_peer_up(NodeId node, Incarnation incarnation) { handle(PeerUp{node, incarnation}); }

void CoreDriver::on_peer_down(NodeId node, Incarnation incarnation) { handle(PeerDown{node, incarnation}); }

/// Postpones an election or heartbeat timer while the relevant peers report a busy loop, because a busy node neither
/// sends heartbeats nor responds to them (docs/internals/design/faults.md#busy-event-loops).
void CoreDriver::on_timer(std::uint64_t, TimerKind kind) {
  if (const Duration wait = wait_for_busy_peers(kind); wait > Duration()) {
    trace("group.peer_busy");
    timers_.set({kind, wait, wait});
    return;
  }
  if (kind == TimerKind::election && postpones_campaign()) {
    // The core must still learn that its leader is silent. Otherwise it would reject all other candidates for ever.
    if (const NodeId leader = core_->status().leader; !leader.is_none()) {
      on_peer_suspected(leader);
    }
    timers_.set({kind, node_.history.heartbeat_interval / 2, 3 * node_.history.heartbeat_interval / 2});
    return;
  }
  handle(TimerFired{kind});
}

/// Returns how long to postpone the timer. A follower postpones its election while its leader is busy. A leader
/// postpones its heartbeat timer if all other connected voters are busy, because it would otherwise step down.
Duration CoreDriver::wait_for_busy_peers(TimerKind kind) const {
  const bool is_other_timer = kind != TimerKind::election && kind != TimerKind::heartbeat;
  if (node_.mesh == nullptr || is_other_timer || !node_.mesh->has_busy_peer()) {
    return {};
  }
  const consensus::CoreStatus status = core_->status();
  if (kind == TimerKind::election) {
    return node_.mesh->busy_for(status.leader);
  }
  Duration longest{};
  for (const NodeId node : status.membership.all_nodes()) {
    if (status.membership.is_voter(node) && node_.mesh->is_up(node)) {
      if (node_.mesh->busy_for(node) == Duration()) {
        return {};
      }
      longest = std::max(longest, node_.mesh->busy_for(node));
    }
  }
  // Postpone by only about one heartbeat interval: the voters need heartbeats again as soon as they are no longer busy,
  // or they start an election.
  return longest / peer::kHeartbeatsPerKeepalive;
}

void CoreDriver::schedule_iteration_end() {
  if (!iteration_end_scheduled_ && started_ && !stopped_) {
    iteration_end_scheduled_ = true;
    node_.loop.defer(Callback<>::to<&CoreDriver::on_iteration_end>(this));
  }
}

void CoreDriver::on_iteration_end(std::uint64_t) {
  iteration_end_scheduled_ = false;
  end_iteration();
}

// ---- a disk that was rolled back ----------------------------------------------------------------------------

void CoreDriver::begin_rollback_recovery() {
  if (core_->status().leader.is_none()) {
    rollback_ = RollbackRecovery::isolated;
  }
}

bool CoreDriver::continue_rollback_recovery() {
  if (rollback_ == RollbackRecovery::isolated && core_->status().role == Role::leader) {
    rollback_ = RollbackRecovery::none;  // the only voter needs no message to be elected
  }
  if (rollback_ == RollbackRecovery::isolated && started_) {
    if (const std::optional<Term> term = query_highest_term()) {
      trace("group.rollback_terms_known", term->value());
      rollback_ = RollbackRecovery::catching_up;
      had_uncertain_tail_ = core_->status().uncertain_tail;
      handle(RolledBack{*term});
    }
  }
  if (rollback_ == RollbackRecovery::catching_up && !core_->status().uncertain_tail) {
    rollback_ = RollbackRecovery::none;
  }
  return rollback_ == RollbackRecovery::none;
}

void CoreDriver::cancel_rollback_recovery() {
  if (std::exchange(rollback_, RollbackRecovery::none) == RollbackRecovery::catching_up && !had_uncertain_tail_) {
    handle(RolledBack{.is_withdrawn = true});
  }
}

// ---- losses -----------------------------------------------------------------------------------------------

void CoreDriver::write_log_repair() {
  if (first_frame_ != 0) {
    node_.log.end_batch_of(std::exchange(first_frame_, 0));
  }
  if (!log_repair_.empty()) {
    node_.log.append(group_, WriteSeq(0), std::exchange(log_repair_, {}));
  }
}

/// Records in the log that the replica has recovered its lost data. This is written at once, because other damaged
/// nodes may soon rely on this replica. Later frames become durable only after this one. If the node crashes earlier,
/// the log still shows the loss, and the replica is simply repaired again.
void CoreDriver::record_loss_repaired() {
  if (!has_loss_ || stopped_ || core_->status().loss.kind != Loss::Kind::none) {
    return;
  }
  has_loss_ = false;
  write_log_repair();
  node_.log.append(group_, WriteSeq(0), loss_repaired_frame());
  loss_end_frame_ = node_.log.added_frames();
}

/// Reports that the replica's lost data is repaired, once the log has durably recorded that. Until then, a crash would
/// undo the repair, and the replica would again need its old records, even if they were moved aside.
void CoreDriver::report_loss_repaired() {
  if (!loss_end_frame_ || stopped_ || node_.log.durable_frames() < *loss_end_frame_) {
    return;
  }
  loss_end_frame_.reset();
  end_loss();
}

void CoreDriver::end_loss() {
  trace("group.loss_made_good", core_->status().last.value());
  on_loss_repaired();
}

}  // namespace quorate::group
