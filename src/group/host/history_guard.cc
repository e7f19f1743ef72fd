#include "group/host/history_guard.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/assert.h"
#include "consensus/contract/membership_codec.h"
#include "consensus/quorum/quorum.h"
#include "group/range_groups.h"

namespace quorate::group {
namespace {

constexpr int kElectionTimeoutsBetweenSaves = 2;
constexpr int kAttemptsOfUnknownProver = 5;           // it is forgotten when it has missed so many
constexpr std::size_t kGroupsPerTickInterval = 1000;  // a tick visits all groups, so many groups make it rarer

}  // namespace

Status HistoryGuard::record_start(const HostConfig& config, const wal::Log& log, wal::Recovery& recovery,
                                  peer::KnownIncarnations& disk) {
  peer::DiskState& state = disk.own();
  if (config.mesh.checks_history) {
    const bool is_end_hidden = recovery.uncertain_tail || (recovery.lost_frames && !recovery.damage_is_repaired);
    state.ancestry.add_start(config.mesh.instance,
                             is_end_hidden ? std::nullopt : std::optional(log.durable_position()));
  }
  recovery.lost_frames = state.may_lack_groups = state.may_lack_groups || recovery.lost_frames;
  return disk.save_now();
}

HistoryGuard::HistoryGuard(const HostConfig& config, HostContext& node, const HostedGroups& groups,
                           peer::KnownIncarnations& disk, HostEvents& events, std::function<bool()> is_complete)
    : config_(config.mesh),
      is_forced_(config.force_new_cluster),
      node_(node),
      groups_(groups),
      disk_(disk),
      stored_(disk.own()),
      events_(events),
      is_complete_(std::move(is_complete)),
      state_(load_history_state(stored_, is_forced_)) {
  node_.history = {.is_checked = config_.checks_history,
                   .incarnation = stored_.incarnation_of(config_.instance),
                   .heartbeat_interval = config_.heartbeat_interval,
                   .election_timeout = config_.silence_limit,
                   .is_quarantined = is_quarantined(),
                   .is_rolled_back = has_provers()};
  stored_.has_unique_incarnations |= config_.checks_history;  // takes effect at the start after the next save
  store_history_state(state_, stored_);
  if (is_forced_) {
    stored_.member_urls.clear();
    stored_.forks.clear();
  }
  for (const auto& [peer, fork] : stored_.forks) {
    diverged_[peer].refusal = peer::fork_refusal(config_.self, peer, fork);
  }
}

void HistoryGuard::handle(const HistoryInput& input) {
  state_ = next_state(state_, input);
  store_history_state(state_, stored_);
  node_.history.is_quarantined = is_quarantined();
  node_.history.is_rolled_back = has_provers();
}

bool HistoryGuard::knows_leader_of_first_group() const {
  return !groups_.all().begin()->second.runtime->core().status().leader.is_none();
}

bool HistoryGuard::is_member(NodeId node) const {
  return std::ranges::count(node_.owner.member_urls(), node, &consensus::MemberUrls::node) != 0;
}

bool HistoryGuard::has_settled_link(NodeId node) const {
  return node_.mesh->up_since(node).value_or(Instant::max()) < node_.clock.now() - config_.silence_limit;
}

Status HistoryGuard::start() {
  if (is_quarantined()) {
    return {};
  }
  if (stage() != HistoryStage::sound) {
    tick_timer_.arm(node_.clock.now());
  }
  if (config_.checks_history) {
    save_timer_.arm(node_.clock.now() + kElectionTimeoutsBetweenSaves * config_.silence_limit);
  }
  return is_forced_ ? disk_.save_now() : Status();
}

HistoryStatus HistoryGuard::status() const {
  HistoryStatus status{.quarantine = stored_.quarantine};
  if (!is_quarantined()) {
    status.provers = provers();
    status.is_rejoining = !stored_.member_urls.empty();  // they are kept from a quarantine until the repair ends
  }
  for (const auto& [node, diverged] : diverged_) {
    const bool is_linked = node_.mesh != nullptr && node_.mesh->is_up(node);
    if (!is_linked && (diverged.unknown_at || is_member(node))) {
      status.diverged_peers.emplace_back(node, diverged.refusal);
    }
  }
  return status;
}

// ---- evidence -----------------------------------------------------------------------------------------------

void HistoryGuard::on_log_written() {
  if (config_.checks_history) {
    stored_.ancestry.note_written(node_.log.durable_position());
  }
}

/// Ranges store their commit index with the engine's next flush.
void HistoryGuard::on_save_timer(std::uint64_t) {
  if (groups_.is_stopped()) {
    return;
  }
  save_timer_.arm(node_.clock.now() + kElectionTimeoutsBetweenSaves * config_.silence_limit);
  disk_.save_progress();
  std::erase_if(node_.history.late_provers, [this](NodeId prover) { return has_settled_link(prover); });
  forget_resolved_forks();
  for (auto at = groups_.all().begin(); at != groups_.all().end() && !is_range(at->first); ++at) {
    if (at->second.replica != nullptr) {
      at->second.replica->write_commit_note();
    }
  }
}

// ---- a rollback ---------------------------------------------------------------------------------------------

/// A damaged last write is a rollback by one write: it may have held a vote, of which only the candidate knows.
void HistoryGuard::on_replica_added(CoreDriver& replica) {
  const bool has_damaged_tail = config_.checks_history && !is_quarantined() && replica.core().status().uncertain_tail;
  if (has_provers() || has_damaged_tail) {
    replica.begin_rollback_recovery();
  }
  if (has_damaged_tail) {
    tick_timer_.arm_no_later_than(node_.clock.now());
  }
}

void HistoryGuard::on_rolled_back(NodeId prover, const peer::SeenStart& seen) {
  if (stored_.ancestry.lacks(seen)) {
    stored_.ancestry.begin_repair(seen);
    add_prover(prover, seen);
  }
  if (stored_.ancestry.has_served_without(seen)) {
    node_.history.late_provers.insert(prover);
  }
}

void HistoryGuard::add_prover(NodeId prover, const peer::SeenStart& seen) {
  if (groups_.all().empty()) {
    return;
  }
  const std::vector<NodeId> earlier = provers();
  handle(RollbackProved{prover});
  if (provers() == earlier) {
    return;
  }
  node_.traces.trace({"group.rolled_back", prover.value()});
  if (earlier.empty()) {
    if (knows_leader_of_first_group()) {
      stored_.ancestry.note_served_unaware();
    }
    for (const auto& [group, hosted] : groups_.all()) {
      hosted.runtime->begin_rollback_recovery();
    }
    events_.on_history_event(HistoryEvent::rolled_back, prover);
  }
  const bool repeats_incarnation = seen.incarnation >= node_.history.incarnation;
  disk_.save(prover);
  if (repeats_incarnation) {
    node_.owner.stop_replicas();
    save_and_restart();
  }
  tick_timer_.arm_no_later_than(node_.clock.now() + config_.heartbeat_interval / 4);
}

void HistoryGuard::withdraw_prover(NodeId prover) {
  const bool had_provers = has_provers();
  handle(PeerDiverged{prover});
  if (!had_provers || has_provers()) {
    return;
  }
  node_.traces.trace({"group.rollback_withdrawn", prover.value()});
  stored_.ancestry.note_served_unaware();
  for (const auto& [group, hosted] : groups_.all()) {
    hosted.runtime->cancel_rollback_recovery();
  }
  stored_.ancestry.finish_repair();
  disk_.save(NodeId());
}

void HistoryGuard::on_tick(std::uint64_t) {
  if (groups_.is_stopped()) {
    return;
  }
  if (outvoted_at_) {
    node_.owner.quarantine(*outvoted_at_);
    return;
  }
  const bool have_all_recovered = continue_recoveries();
  if (!have_all_recovered || stage() != HistoryStage::sound) {
    const auto intervals = static_cast<Duration::rep>(1 + groups_.all().size() / kGroupsPerTickInterval);
    tick_timer_.arm(node_.clock.now() + intervals * config_.heartbeat_interval);
  }
  if (have_all_recovered && stage() != HistoryStage::sound) {
    check_repair();
  }
}

/// A prover may be a learner, or a voter that this disk does not know. It has an election timeout to report, because it
/// may not have this group. An absent one is awaited until others have elected a leader without it. A group that
/// its service manages needs no wait of its own: the service waits for a managed group.
bool HistoryGuard::awaits_prover(const ReplicaImpl& replica) const {
  if (is_range(replica.group())) {
    return false;
  }
  if (!replica.has_untrusted_state() || !replica.status().leader.is_none()) {
    return false;
  }
  const auto is_awaited = [&](NodeId prover) {
    const bool may_still_report =
        node_.mesh->is_up(prover) ? !has_settled_link(prover) : !replica.has_peer_with_leader();
    return !replica.has_compared_with(prover) && may_still_report;
  };
  return node_.history.is_listening || std::ranges::any_of(provers(), is_awaited);
}

bool HistoryGuard::continue_recoveries() {
  bool have_all_recovered = true;
  for (const auto& [group, hosted] : groups_.all()) {
    if (events_.is_set_aside(group)) {
      continue;
    }
    const bool must_wait = hosted.replica != nullptr && awaits_prover(*hosted.replica);
    if (!must_wait && hosted.runtime->continue_rollback_recovery()) {
      continue;
    }
    have_all_recovered = false;
    if (hosted.replica != nullptr && hosted.runtime->is_started()) {
      hosted.replica->compare_with(provers());  // they may have replaced the voters that this disk knows
      if (must_wait) {
        hosted.replica->compare_with(hosted.replica->status().membership.voters);  // they may have a leader by now
      }
    }
  }
  return have_all_recovered;
}

void HistoryGuard::check_repair() {
  if (is_complete_()) {
    handle(GroupsRepaired{node_.log.added_frames()});
  }
  const bool was_rolled_back = has_provers();
  handle(LogSynced{node_.log.durable_frames()});
  if (stage() != HistoryStage::sound) {
    return;
  }
  stored_.member_urls.clear();
  if (!was_rolled_back) {
    disk_.save(NodeId());
    return;
  }
  stored_.ancestry.finish_repair();
  disk_.save(NodeId());
  node_.traces.trace({"group.rollback_repaired"});
  events_.on_history_event(HistoryEvent::repaired, NodeId());
}

// ---- a fork -------------------------------------------------------------------------------------------------

/// A late prover may have replicas that were replaced here. It must compare them before it is told to delete them.
/// A stored fork is looked for again, because the peer may have rejoined.
void HistoryGuard::on_peer_up(NodeId peer) {
  GroupId forked;
  if (const auto found = diverged_.find(peer); found != diverged_.end()) {
    if (found->second.refusal.code == peer::RefusalCode::forked) {
      forked = found->second.refusal.divergence.group;
    } else {
      diverged_.erase(found);
    }
  }
  const bool is_late_prover = node_.history.late_provers.contains(peer);
  if (!is_late_prover && forked.is_none()) {
    return;
  }
  for (const auto& [group, hosted] : groups_.all()) {
    if ((is_late_prover || group == forked) && hosted.replica != nullptr && hosted.runtime->is_started()) {
      hosted.replica->compare_with({&peer, 1});
    }
  }
}

/// If two nodes have forked in several groups, both keep the lowest, so that their claims are about the same group.
peer::Refusal HistoryGuard::note_diverged(NodeId node, const peer::Refusal& refusal) {
  peer::Refusal& kept = diverged_.try_emplace(node, DivergedPeer{refusal}).first->second.refusal;
  if (refusal.code != kept.code || refusal.divergence.group < kept.divergence.group) {
    kept = refusal;
  }
  save_forks();
  return kept;
}

void HistoryGuard::forget_resolved_forks() {
  const Instant heard_since = node_.clock.now() - kAttemptsOfUnknownProver * config_.reconnect_max;
  std::erase_if(diverged_, [&](const auto& one) {
    const auto& [node, diverged] = one;
    return has_settled_link(node) || (!is_member(node) && diverged.unknown_at.value_or(Instant::min()) < heard_since);
  });
  save_forks();
}

void HistoryGuard::save_forks() {
  std::vector<std::pair<NodeId, peer::Divergence>> forks;
  for (const auto& [node, diverged] : diverged_) {
    if (diverged.refusal.code == peer::RefusalCode::forked) {
      forks.emplace_back(node, diverged.refusal.divergence);
    }
  }
  if (std::exchange(stored_.forks, forks) != forks) {
    disk_.save(NodeId());
  }
}

void HistoryGuard::on_fork(NodeId peer, const peer::Divergence& fork) {
  node_.traces.trace({"group.fork_found", fork.group.value(), fork.index.value()});
  node_.mesh->exclude(peer, note_diverged(peer, peer::fork_refusal(config_.self, peer, fork)));
  if (std::ranges::count(provers(), peer) != 0) {
    node_.history.late_provers.insert(peer);  // the fork shows that this node has served without it
  }
  withdraw_prover(peer);
}

void HistoryGuard::on_refused_by(NodeId peer, const peer::Refusal& refusal) {
  if (!refusal.has_divergence() || is_quarantined()) {
    return;
  }
  if (refusal.code == peer::RefusalCode::forked) {
    on_fork(peer, refusal.divergence);
    return;
  }
  note_diverged(peer, refusal);
  if (refusal.divergence.detail.empty()) {  // a peer whose state differs has not forked, so its proof still counts
    withdraw_prover(peer);
  }
}

/// A node that has caught up knows all members of its own history.
std::optional<peer::Refusal> HistoryGuard::on_unknown_prover(NodeId prover) {
  if (is_quarantined()) {
    return std::nullopt;
  }
  if (has_provers()) {
    if (!knows_leader_of_first_group() || !std::ranges::all_of(node_.mesh->links(), &peer::LinkStatus::up)) {
      node_.mesh->set_peer({prover, ""});  // it may have the most recent log. Its next connection is accepted
    }
    return std::nullopt;
  }
  if (!events_.has_all_groups()) {
    return std::nullopt;
  }
  const auto& [group, first] = *groups_.all().begin();
  const peer::Divergence fork{group, first.runtime->core().status().commit,
                              "disks were rolled back to before a member was added"};
  const peer::Refusal refusal = peer::fork_refusal(config_.self, prover, fork);
  if (!diverged_.contains(prover) && diverged_.size() >= peer::KnownIncarnations::kMaxNodes) {
    return refusal;
  }
  diverged_.try_emplace(prover, DivergedPeer{refusal}).first->second.unknown_at = node_.clock.now();
  return note_diverged(prover, refusal);
}

/// The age of the links excludes peers that have not compared their logs yet.
std::optional<peer::QuorumClaim> HistoryGuard::quorum_claim_for(NodeId peer) const {
  const auto found = diverged_.find(peer);
  if (found == diverged_.end() || found->second.refusal.code != peer::RefusalCode::forked || node_.mesh == nullptr) {
    return std::nullopt;
  }
  const ReplicaImpl* const replica = groups_.replica(found->second.refusal.divergence.group);
  if (replica == nullptr) {
    return std::nullopt;
  }
  const consensus::CoreStatus status = replica->status();
  const consensus::Membership& members = status.membership;
  const auto is_on_this_side = [this](NodeId voter) { return voter == config_.self || has_settled_link(voter); };
  if (!is_on_this_side(status.leader) ||
      !quorum::has_quorum({members.voters, members.outgoing_voters, members.weights}, is_on_this_side)) {
    return std::nullopt;
  }
  const bool is_prover = found->second.unknown_at || node_.history.late_provers.contains(peer);
  return peer::QuorumClaim{.is_intact = !is_prover};
}

void HistoryGuard::on_quorum_claim(NodeId peer, peer::QuorumClaim claim) {
  const auto found = diverged_.find(peer);
  if (found == diverged_.end()) {
    return;
  }
  if (must_give_way(quorum_claim_for(peer), claim)) {
    outvoted_at_ = found->second.refusal.divergence;
    tick_timer_.arm_no_later_than(node_.clock.now());  // the mesh is still handling the hello
  }
}

void HistoryGuard::quarantine(const peer::Divergence& divergence) {
  QUORATE_ASSERT(groups_.is_stopped(), "a quarantined node runs no replica", divergence.group);
  node_.traces.trace({"group.quarantined", divergence.group.value(), divergence.index.value()});
  handle(Outvoted{divergence});
  stored_.member_urls = consensus::encode_configuration({{}, node_.owner.member_urls()}).view();
  stored_.forks.clear();
  save_and_restart();
  for (const peer::LinkStatus& link : node_.mesh->links()) {
    node_.mesh->exclude(link.node, peer::quarantine_refusal(config_.self, divergence));
  }
  diverged_.clear();
}

}  // namespace quorate::group
