#include "group/replica/replica_impl.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "group/conditions/condition_monitor.h"
#include "group/quorum_recovery.h"
#include "group/range_groups.h"
#include "group/repair/damage_assessment.h"
#include "group/replica/log_hold_survey.h"

namespace quorate::group {

using namespace consensus;  // this file uses the contract's types throughout

namespace {

/// How often proposals that wait for a follower are checked again.
constexpr Duration kThrottleInterval = std::chrono::milliseconds(2);

}  // namespace

ReplicaImpl::ReplicaImpl(ReplicaStart start, HostContext& node, const ReplicaLimits& limits,
                         StateMachine& state_machine, GroupEvents& events)
    : CoreDriver(start, node),
      terms_rise_(start.terms_rise),
      phase_1_quorum_(start.phase_1_quorum),
      limits_(limits),
      state_machine_(state_machine),
      files_(dynamic_cast<FileStateMachine*>(&state_machine)),
      events_(events),
      proposals_(start.terms_rise, node.proposed_bytes),
      throttle_(limits.throttle),
      readers_(start.notifies_readers, node, events, Callback<>::to<&ReplicaImpl::on_readers_changed>(this)),
      log_(start, node),
      stages_(node.clock, /*is_on=*/!is_range(start.group)),
      lineage_(start.group, node, start.terms_rise),
      exchange_(start.group, start.self, node, core_, files_, lineage_, start.has_restarted,
                Callback<>::to<&ReplicaImpl::campaign_now>(this),
                Callback<NodeId, LogIndex>::to<&ReplicaImpl::offer_snapshot_as_learner>(this),
                [this] { return former_voters(); }),
      applier_(start.group, node, limits, state_machine, proposals_, start.applied,
               Callback<>::to<&ReplicaImpl::resume_apply>(this)),
      urgency_(start.group, start.self, node, limits, core_, applier_, throttle_),
      outbox_(start.group, node, limits, urgency_, exchange_, Callback<>::to<&ReplicaImpl::report_unsent>(this)),
      sender_(start.group, start.incarnation, node, limits.snapshots, urgency_,
              Callback<const SnapshotSent&>::to<&ReplicaImpl::on_snapshot_sent>(this),
              Callback<const SnapshotEvent&>::to<&ReplicaImpl::on_snapshot_event>(this)),
      receiver_(start.group, start.generation, start.last_generation, node, limits.snapshots, state_machine, *this,
                Callback<const SnapshotEvent&>::to<&ReplicaImpl::on_snapshot_event>(this)),
      source_(start.group, node, {core_, log_, lineage_, write_progress, receiver_, files_}, sender_,
              Callback<const SnapshotSent&>::to<&ReplicaImpl::on_snapshot_sent>(this)),
      pins_(node.records),
      persisted_commit_(start.persisted_commit),
      reported_applied_(applier_.applied()) {
  lineage_.reset(std::move(start.lineage), log_.discarded());
  lineage_.on_damaged(std::move(start.before_damage));
  lineage_.on_commit(start.known_commit);
  applier_.know_committed(std::max(persisted_commit_, start.replay_until));
  if (files_ != nullptr) {
    files_->set_owner(this);
  }
}

void ReplicaImpl::begin_with(ReplicaStart start) {
  QUORATE_ASSERT(!started_ && start.applied >= applier_.applied(), "nothing has happened yet", group_, start.applied,
                 applier_.applied());
  core_ = std::move(start.core);
  log_.restart(start);
  lineage_.reset(start.generation == receiver_.present() ? start.lineage : incoming_.lineage.up_to(log_.discarded()),
                 log_.discarded());
  lineage_.on_commit(start.known_commit);
  log_repair_ = std::move(start.repair_log);
  if (start.generation != receiver_.present()) {
    adopt_before_start();
  }
  persisted_commit_ = start.persisted_commit;
  applier_.know_committed(std::max(persisted_commit_, start.replay_until));
  if (std::exchange(has_loss_, core_->status().loss.kind != Loss::Kind::none) && !has_loss_) {
    end_loss();
  }
}

/// True if this replica does not depend on `entry`, whose payload `requester` has lost. That is so in three cases:
///   - It has already applied that index.
///   - It has entries from a later term, so it can be elected with the requester's vote.
///   - It knows a leader other than the requester. The requester does not count, because it may have been deposed.
bool ReplicaImpl::can_proceed_without(const EntryId& entry, NodeId requester) const {
  if (!started_) {
    return false;
  }
  const CoreStatus status = core_->status();
  if (status.membership.voters == std::vector{requester} && !status.membership.is_joint()) {
    return false;  // the requester is the only voter, so no other leader could ever restore its entries
  }
  const Term latest = std::max(log_.term_at(entry.index), log_.term_at(status.last));
  const bool has_other_leader = !status.leader.is_none() && status.leader != requester;
  return applier_.applied() >= entry.index || latest > entry.term || has_other_leader;
}

/// True if `requester` must get a snapshot in place of a damaged payload. Normally it starts without the payload, and a
/// leader repairs its log. But until then it cannot vote, and an election may need its vote. So it gets a snapshot if
/// there is no other leader now, or if it is one of at most two voters.
bool ReplicaImpl::must_replace_payload(const EntryId& entry, NodeId requester) const {
  const Term here = log_.term_at(entry.index);
  const bool has_other_entry = !here.is_none() && here != entry.term;
  if (!started_ || applier_.applied() < entry.index || has_other_entry) {
    return false;
  }
  const CoreStatus status = core_->status();
  const auto needs_requester = [requester](const std::vector<NodeId>& voters) {
    return voters.size() <= 2 && std::ranges::binary_search(voters, requester);
  };
  const bool lacks_other_leader = status.leader.is_none() || status.leader == requester;
  return lacks_other_leader || needs_requester(status.membership.voters) ||
         needs_requester(status.membership.outgoing_voters);
}

void ReplicaImpl::start() {
  receiver_.cancel();  // ends any transfer of a snapshot that was to replace lost payloads
  drop_old_files();
  const LogIndex recovered_commit = applier_.committed();
  CoreDriver::start();
  if (!started_) {
    return;
  }
  if (recovered_commit > applier_.applied()) {
    trace("group.secured_commit_replayed", recovered_commit.value());
    resume_apply(0);
  }
  const bool has_queued_requests = reads_.size() > 0 || proposals_.has_batch() || !reconfigurations_.empty();
  if (has_queued_requests || readers_.has_readers()) {
    schedule_iteration_end();
  }
}

/// Drops all pending requests. The outcome of appended proposals is unknown: other members may still commit them.
void ReplicaImpl::drop_requests() {
  drop_batch();
  std::vector<RequestId> appended;
  proposals_.take_all(appended);
  for (const RequestId request_id : appended) {
    events_.on_dropped(request_id, Dropped::Outcome::unknown);
  }
  std::vector<RequestId> unheard;
  reads_.take_all(unheard);
  for (const Reconfigure& change : std::exchange(reconfigurations_, {})) {
    unheard.push_back(change.request_id);
  }
  for (const RequestId request_id : unheard) {
    events_.on_dropped(request_id, Dropped::Outcome::never);
  }
}

void ReplicaImpl::stop() {
  CoreDriver::stop();
  throttle_timer_.cancel();
  readers_.stop();
  outbox_.stop();
  applier_.stop();
  sender_.stop();
  source_.cancel_openings();
  receiver_.stop();
  pins_.stop();
  release_files();
}

void ReplicaImpl::release_files() {
  if (files_ != nullptr) {
    std::exchange(files_, nullptr)->set_owner(nullptr);
  }
}

/// Deletes the state files of old generations. A damaged replica keeps them until it is repaired, because they may be
/// the last copy of the data.
void ReplicaImpl::drop_old_files() {
  if (files_ != nullptr && !has_loss() && !incoming_.is_installing()) {
    files_->drop_other_generations();
  }
}

void ReplicaImpl::finish_input() {
  report_applied();
  if (write_progress.parked_as != 0) {
    node_.engine->unpark(*this);
  }
  if (std::exchange(may_be_idle_, false) && is_range(group_) && !timers_.any_armed()) {
    release_buffers();
  }
}

/// Frees the buffers of an idle replica. Each of thousands would otherwise keep its peak memory.
void ReplicaImpl::release_buffers() {
  proposals_.release_buffers();
  reads_.release_buffers();
  durable_.release_buffers();
  outbox_.release_buffers();
  applier_.release_buffers();
  request_ids_ = std::vector<RequestId>();
}

void ReplicaImpl::report_applied() {
  while (!stopped_ && applier_.applied() > reported_applied_) {
    reported_applied_ = applier_.applied();
    step(Applied{reported_applied_});
  }
}

void ReplicaImpl::on_durable(WriteSeq write_seq) {
  if (stopped_ || !started_) {
    return;
  }
  durable_.on_durable(write_seq);
  stages_.on_durable(write_seq);
  may_be_idle_ = log_.discarded().index >= applier_.committed();
  confirm(write_seq);
  if (incoming_.is_installing() && write_seq >= incoming_.installing && !stopped_) {
    incoming_.installing = WriteSeq();
    receiver_.on_adopted_durable();
    serve_pins(0);
    drop_old_files();
  }
  if (files_ != nullptr) {
    files_->on_log_durable();
  }
}

void ReplicaImpl::on_peer_up(NodeId node, Incarnation incarnation) {
  exchange_.forget(node, rollback_ != RollbackRecovery::none);
  CoreDriver::on_peer_up(node, incarnation);
  sender_.on_peer_up(node);
  receiver_.on_peer_up(node);
}

void ReplicaImpl::on_peer_down(NodeId node, Incarnation incarnation) {
  exchange_.forget(node, rollback_ != RollbackRecovery::none);
  CoreDriver::on_peer_down(node, incarnation);
  if (!stopped_ && is_range(group_)) {  // leave the queues; transfers that have begun continue
    sender_.cancel_claim(node);
    receiver_.on_peer_down(node);
  }
  if (!stopped_) {
    events_.on_peer_down(node);
  }
}

// ---- one history (../lineage/README.md) ---------------------------------------------------------------------

bool ReplicaImpl::check_lineage(NodeId from, const GroupMessage& message) {
  if (!started_ || !node_.history.is_checked) {
    return true;
  }
  if (!message.lineage.empty() && !exchange_.on_message(from, message.lineage)) {
    return false;
  }
  if (const LogIndex fork = lineage_.find_fork(message.entries); !fork.is_none()) {
    node_.owner.on_fork(from, {group_, fork});
    return false;
  }
  if (rollback_ == RollbackRecovery::isolated && !exchange_.has_summary_of(from)) {
    exchange_.query(from);  // this log may not know that member
  }
  if (rollback_ == RollbackRecovery::catching_up && !message.core_bytes.empty() && exchange_.must_ignore(from)) {
    trace("group.outdated_peer_ignored", from.value());
    exchange_.query(from);  // its log may have grown since its last summary
    return false;
  }
  return !message.core_bytes.empty();
}

void ReplicaImpl::compare_with(std::span<const NodeId> nodes) {
  for (const NodeId node : nodes) {
    exchange_.query(node);
  }
}

std::vector<NodeId> ReplicaImpl::former_voters() const {
  if (!log_.has_change_after(lineage_.committed())) {
    return {};
  }
  return log_.former_voters(lineage_.committed(), core_->status().membership);
}

/// Also asks the voters that have reported, because they may have removed a missing one since.
std::optional<Term> ReplicaImpl::query_highest_term() {
  const LineageExchange::VoterReports reports = exchange_.voter_reports();
  if (!reports.voters.empty() && reports.missing.empty() && !exchange_.awaits_learner()) {
    return reports.highest_term;
  }
  compare_with(reports.voters);
  return std::nullopt;
}

bool ReplicaImpl::postpones_campaign() {
  const QuorumRecovery* const recovery = node_.quorum_recovery;
  const CampaignFacts campaign{
      .does_recovery_allow = recovery == nullptr || recovery->allows_campaign(group_, last_entry()),
      .is_fenced = is_fenced(),
      .does_service_allow = events_.may_campaign()};
  if (campaign_restriction(participation_facts(), campaign) != Restriction::none) {
    return true;
  }
  // This comes last, because it sends queries and begins a limited wait.
  return exchange_.must_yield(rollback_ != RollbackRecovery::none);
}

void ReplicaImpl::write_commit_note() {
  if (!started_ || !has_recorded_loss()) {
    return;
  }
  if (std::optional<wal::LogOp> note = lineage_.next_commit_note()) {
    node_.log.append(group_, WriteSeq(0), {std::move(*note)});
  }
}

// ---- requests of callers ----------------------------------------------------------------------------------

bool ReplicaImpl::propose(RequestId request_id, Buffer command, NodeId origin) {
  QUORATE_ASSERT(!request_id.is_none(), "a proposal has a request id", group_);
  const bool is_full = proposals_.bytes() > 0 &&
                       proposals_.bytes() + command.size() > limits_.uncommitted_share_bytes &&
                       node_.proposed_bytes + command.size() > limits_.max_uncommitted_bytes;
  if (stopped_ || is_full || must_delay(command.size())) {
    trace("group.pushed_back", proposals_.bytes());
    return false;
  }
  proposals_.add(request_id, std::move(command), origin);
  stages_.on_proposed();
  schedule_iteration_end();
  return true;
}

void ReplicaImpl::read(RequestId request_id) {
  QUORATE_ASSERT(!request_id.is_none(), "a read has a request id", group_);
  node_.meter.note_request();
  reads_.add(request_id);
  schedule_iteration_end();
}

void ReplicaImpl::note_local_read() {
  node_.meter.note_request();
  readers_.on_read();
}

void ReplicaImpl::transfer_leadership(NodeId to) {
  const auto cannot_lead = [this](NodeId node) {
    const NodeCondition* const condition = node_.conditions == nullptr ? nullptr : node_.conditions->find(node);
    return condition != nullptr && condition->cannot_lead();
  };
  std::vector<MemberProgress> members = to.is_none() ? progress() : std::vector<MemberProgress>();
  if (std::erase_if(members, [&](const MemberProgress& member) { return cannot_lead(member.node); }) > 0) {
    // The core might choose one of those nodes, so choose for it.
    const Membership membership = status().membership;
    std::erase_if(members, [&](const auto& one) { return !membership.is_voter(one.node) || !linked_since(one.node); });
    if (members.empty()) {
      return;
    }
    to = std::ranges::max(members, {}, &MemberProgress::match).node;
  }
  if (!cannot_lead(to) && (to.is_none() || could_be_elected(to))) {
    transfer_to_ = to;
    schedule_iteration_end();
  } else {
    trace("group.transfer_refused", to.value());
  }
}

/// If phase 1 needs more voters than phase 2, a transfer to a node that reaches too few of them would depose a working
/// leader and elect nobody. A node that sends no gossip is assumed to have the same links as this one.
bool ReplicaImpl::could_be_elected(NodeId node) const {
  if (phase_1_quorum_ == 0) {
    return true;
  }
  const peer::Gossip* const gossip = node_.mesh->gossip_of(node);
  const auto is_reached = [&](NodeId voter) {
    return gossip != nullptr ? voter == node || gossip->find(voter) != nullptr
                             : voter == self_ || node_.mesh->is_up(voter);
  };
  return std::cmp_greater_equal(std::ranges::count_if(status().membership.voters, is_reached), phase_1_quorum_);
}

bool ReplicaImpl::has_pressure() const { return node_.conditions != nullptr && node_.conditions->has_pressure(); }

Admitted ReplicaImpl::admit_write(WriteKind kind, std::uint64_t bytes) {
  if (!has_pressure()) {
    return {};
  }
  const CoreStatus now = status();
  return node_.conditions->admit_write({group_, now.membership, now.leader}, kind, bytes);
}

std::uint64_t ReplicaImpl::min_free_disk_bytes() const {
  return node_.conditions != nullptr ? node_.conditions->min_free_bytes() : UINT64_MAX;
}

void ReplicaImpl::reconfigure(RequestId request_id, Membership target, std::vector<MemberUrls> member_urls) {
  QUORATE_ASSERT(!request_id.is_none(), "a membership change has a request id", group_);
  reconfigurations_.push_back({request_id, std::move(target), std::move(member_urls)});
  schedule_iteration_end();
}

void ReplicaImpl::persist_commit(LogIndex index) {
  QUORATE_ASSERT(index <= applier_.applied(), "only an applied index is persisted as committed", group_, index,
                 applier_.applied());
  if (index > persisted_commit_ && !stopped_) {
    persisted_commit_ = index;
    write_log_repair();
    node_.log.append(group_, WriteSeq(0), persisted_commit_frame(index));
  }
}

EntryId ReplicaImpl::last_entry() const {
  LogIndex last = terms_rise_ ? core_->status().last : applier_.applied();
  while (!terms_rise_ && node_.log.term_of(group_, last.next())) {
    last = last.next();
  }
  return {last, log_.term_at(last)};
}

SlotTerms ReplicaImpl::slot_terms() {
  if (terms_rise_ || !started_ || stopped_) {
    return {};
  }
  return {lineage_.summarize(core_->status().last).lineage, lineage_.committed(), core_->uncommitted_slots()};
}

LogHistory ReplicaImpl::history() {
  return {lineage_.summarize(core_->status().last).lineage, std::max(lineage_.committed(), applier_.committed())};
}

bool ReplicaImpl::read_entries(LogIndex first, LogIndex last, std::vector<Entry>& out, Callback<Status> ready) {
  std::vector<wal::LogEntry> slice;
  last = std::min(last, LogIndex(first.value() + limits_.slice_entries));
  if (!node_.log.cached(group_, first, last, limits_.slice_bytes, slice)) {
    node_.log.fetch(group_, first, last, limits_.slice_bytes, ready);
    return false;
  }
  for (wal::LogEntry& entry : slice) {
    out.push_back({entry.id, static_cast<EntryKind>(entry.kind), std::move(entry.payload)});
  }
  return true;
}

/// Normally only entries count as lost. But if the log's last write is damaged (an uncertain tail), votes count as lost
/// too: that write may have held a vote, and there is no way to find out once the replica is gone.
Loss ReplicaImpl::loss_without_entries() const {
  const CoreStatus status = core_->status();
  return worse_of(
      status.loss,
      {.kind = status.uncertain_tail || rollback_ != RollbackRecovery::none ? Loss::Kind::promises : Loss::Kind::tail,
       .end = {status.last, log_.term_at(status.last)}});
}

bool ReplicaImpl::send(NodeId to, peer::Channel channel, Buffer message) {
  if (stopped_ || node_.mesh == nullptr) {
    return false;
  }
  return node_.mesh->send(to, channel, group_, {&message, 1});
}

void ReplicaImpl::set_cluster_version(Version version) {
  node_.cluster_version = std::max(node_.cluster_version, version);
  node_.stored_version = std::max(node_.stored_version, version);
  if (node_.mesh != nullptr) {
    node_.mesh->set_cluster_version(node_.cluster_version);
  }
}

void ReplicaImpl::end_iteration() {
  if (const std::optional<bool> has_readers = readers_.take_change()) {
    handle(LocalReaders{*has_readers});
  }
  propose_batches();
  stages_.on_iteration_end();
  if (const std::optional<RequestId> round = reads_.begin_round()) {
    handle(Read{*round});
  }
  for (const Reconfigure& change : std::exchange(reconfigurations_, {})) {
    proposals_.expect(change.request_id);
    handle(change);
  }
  if (transfer_to_) {
    handle(TransferLeadership{*std::exchange(transfer_to_, std::nullopt)});
  }
}

void ReplicaImpl::propose_batches() {
  while (!stopped_ && proposals_.has_batch()) {
    // Do not throttle while a membership change is waiting: all earlier proposals must be appended before it.
    if (throttle_.may_have_to_wait() && reconfigurations_.empty() && must_throttle()) {
      if (!throttle_timer_.is_armed()) {
        trace("group.writes_throttled", proposals_.bytes());
        throttle_timer_.arm(node_.clock.now() + kThrottleInterval);
      }
      return;
    }
    proposals_.take_batch(limits_.max_attached_bytes, propose_input_);
    is_proposing_ = true;
    handle(propose_input_);
    is_proposing_ = false;
    proposals_.reuse(propose_input_);
  }
  throttle_.on_none_waiting();
}

bool ReplicaImpl::must_throttle() {
  std::vector<WriteThrottle::Follower> followers;
  for (const MemberProgress& member : core_->progress()) {
    if (node_.mesh != nullptr && node_.mesh->is_up(member.node)) {
      const std::optional<LogIndex> snapshot = sender_.index_for(member.node);
      followers.push_back({member.node, snapshot.value_or(member.match), snapshot.has_value()});
    }
  }
  return throttle_.must_wait(node_.clock.now(), followers);
}

void ReplicaImpl::on_throttle_timer(std::uint64_t) { schedule_iteration_end(); }

/// Drops the proposals that have not been passed to the core yet. A proposal is meant for the term in which it was
/// made, so a core that has left that term must not get it.
void ReplicaImpl::drop_batch() {
  std::vector<RequestId> dropped;
  proposals_.drop_batch(dropped);
  for (const RequestId request_id : dropped) {
    events_.on_dropped(request_id, Dropped::Outcome::never);
  }
}

// ---- applying -----------------------------------------------------------------------------------------------

void ReplicaImpl::apply() {
  const LogIndex before = applier_.applied();
  applier_.run(dropped_);
  stages_.on_applied(applier_.applied());
  if (applier_.applied() > before) {
    node_.owner.on_applied(*this);
  }
  for (const Dropped& dropped : std::exchange(dropped_, {})) {
    const bool is_replaced = dropped.outcome == Dropped::Outcome::never;
    trace(is_replaced ? "group.proposal_replaced" : "group.proposal_skipped", dropped.request_id.value());
    events_.on_dropped(dropped.request_id, dropped.outcome);
  }
  if (terms_rise_ && applier_.applied_term() > reported_term_) {
    reported_term_ = applier_.applied_term();
    events_.on_term_applied(reported_term_);
  }
  serve_reads();
}

void ReplicaImpl::resume_apply(std::uint64_t) {
  if (stopped_) {
    return;
  }
  QUORATE_ASSERT(!handling_, "applying is resumed by the loop", group_);
  handling_ = true;
  apply();
  report_applied();
  handling_ = false;
}

void ReplicaImpl::serve_reads() {
  request_ids_.clear();
  reads_.take_served(applier_.applied(), request_ids_);
  for (const RequestId request_id : request_ids_) {
    events_.on_read_ready(request_id);
  }
}

void ReplicaImpl::report_unsent(std::uint64_t) {
  unsent_.clear();
  outbox_.take_dropped(unsent_);
  for (const SendDropped& dropped : unsent_) {
    handle(dropped);
  }
}

// ---- the engine ---------------------------------------------------------------------------------------------

LogIndex ReplicaImpl::writable() const {
  const LogIndex limit = durable_.limit();
  return limit < applier_.applied() ? limit : applier_.applied();
}

bool ReplicaImpl::discard(LogIndex durable) {
  if (stopped_) {
    return true;
  }
  // Notify the state machine even if the replica is still waiting for log repair and has not started, because no later
  // engine flush may come to trigger this call again.
  state_machine_.on_saved(durable);
  if (!started_) {
    return true;
  }
  const LogHoldSurvey holds(group_, self_, node_, limits_, *core_, log_, sender_);
  const LogIndex target = std::min(durable, holds.discardable(state_machine_, /*is_in_files=*/files_ != nullptr));
  if (target > log_.discarded().index) {
    const std::optional<Term> term = node_.log.term_of(group_, target);
    QUORATE_ASSERT(term.has_value(), "only entries in the log are discarded", group_, target, log_.discarded().index);
    trace("group.discards", target.value());
    handle(SnapshotTaken{{target, *term}, log_.membership_at(target)});
  }
  return log_.discarded().index >= collectable();
}

}  // namespace quorate::group
