#include "group/host/history_guard.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "consensus/contract/membership_codec.h"
#include "consensus/quorum/quorum.h"

namespace quorate::group {
namespace {

constexpr int kElectionTimeoutsBetweenSaves = 2;
constexpr int kElectionTimeoutsForAbsentProver = 30;
constexpr int kAttemptsOfUnknownProver = 5;           // it is forgotten when it has missed so many
constexpr std::size_t kGroupsPerTickInterval = 1000;  // a tick visits all groups, so many groups make it rarer
constexpr Version kUniqueIncarnationsVersion = 4;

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
      state_(disk.own()),
      events_(events),
      is_complete_(std::move(is_complete)) {
  node_.history = {.is_checked = config_.checks_history,
                   .incarnation = state_.incarnation_of(config_.instance),
                   .heartbeat_interval = config_.heartbeat_interval,
                   .election_timeout = config_.silence_limit,
                   .is_quarantined = is_quarantined() && !is_forced_};
  if (is_forced_) {  // this disk is now the whole history
    state_.quarantine.reset();
    state_.member_urls.clear();
    state_.provers.clear();
  }
}

Status HistoryGuard::start() {
  if (is_quarantined()) {
    return {};
  }
  if (is_rolled_back() || state_.may_lack_groups) {
    tick_timer_.arm(node_.clock.now());
  }
  if (config_.checks_history) {
    save_timer_.arm(node_.clock.now() + kElectionTimeoutsBetweenSaves * config_.silence_limit);
  }
  return is_forced_ ? disk_.save_now() : Status();
}

HistoryStatus HistoryGuard::status() const {
  HistoryStatus status{.quarantine = state_.quarantine};
  if (!is_quarantined()) {
    status.provers = state_.provers;
  }
  for (const auto& [node, diverged] : diverged_) {
    if (diverged.is_unknown || std::ranges::count(node_.owner.member_urls(), node, &consensus::MemberUrls::node) != 0) {
      status.diverged_peers.emplace_back(node, diverged.refusal);
    }
  }
  return status;
}

// ---- evidence -----------------------------------------------------------------------------------------------

void HistoryGuard::on_log_written() {
  if (config_.checks_history) {
    state_.ancestry.note_written(node_.log.durable_position());
  }
}

void HistoryGuard::on_cluster_version() {
  if (config_.checks_history && node_.cluster_version >= kUniqueIncarnationsVersion &&
      !std::exchange(state_.has_unique_incarnations, true) && node_.mesh != nullptr) {
    disk_.save(NodeId());
  }
}

/// Ranges store their commit index with the engine's next flush.
void HistoryGuard::on_save_timer(std::uint64_t) {
  if (groups_.is_stopped()) {
    return;
  }
  save_timer_.arm(node_.clock.now() + kElectionTimeoutsBetweenSaves * config_.silence_limit);
  disk_.save_progress();
  std::erase_if(node_.history.late_provers, [this](NodeId prover) {  // the leaders have contacted it by now
    return node_.mesh->up_since(prover).value_or(Instant::max()) < node_.clock.now() - config_.silence_limit;
  });
  const Instant long_ago = node_.clock.now() - kAttemptsOfUnknownProver * config_.reconnect_max;
  std::erase_if(diverged_, [=](const auto& one) { return one.second.is_unknown && one.second.heard_at < long_ago; });
  for (auto at = groups_.all().begin(); at != groups_.all().end() && !is_range(at->first); ++at) {
    if (at->second.replica != nullptr) {
      at->second.replica->write_commit_note();
    }
  }
}

// ---- a rollback ---------------------------------------------------------------------------------------------

void HistoryGuard::on_replica_added(CoreDriver& replica) const {
  if (is_rolled_back()) {
    replica.begin_rollback_recovery();
  }
}

void HistoryGuard::on_rolled_back(NodeId prover, const peer::SeenStart& seen) {
  if (state_.ancestry.lacks(seen)) {
    state_.ancestry.begin_repair(seen);
    add_prover(prover, seen);
  }
  if (state_.ancestry.has_served_without(seen)) {
    node_.history.late_provers.insert(prover);
  }
}

void HistoryGuard::add_prover(NodeId prover, const peer::SeenStart& seen) {
  if (is_quarantined() || groups_.all().empty() || std::ranges::count(state_.provers, prover) != 0 ||
      state_.provers.size() == peer::DiskState::kMaxProvers) {
    return;
  }
  node_.traces.trace({"group.rolled_back", prover.value()});
  if (!is_rolled_back()) {
    if (!groups_.all().begin()->second.runtime->core().status().leader.is_none()) {
      state_.ancestry.note_served_unaware();
    }
    for (const auto& [group, hosted] : groups_.all()) {
      hosted.runtime->begin_rollback_recovery();
    }
    events_.on_history_event(HistoryEvent::rolled_back, prover);
  }
  state_.provers.push_back(prover);
  provers_linked_at_ = node_.clock.now();
  repaired_at_frame_.reset();
  const bool repeats_incarnation = seen.incarnation >= node_.history.incarnation;
  state_.has_unique_incarnations |= repeats_incarnation;
  disk_.save(prover);
  if (repeats_incarnation) {
    node_.owner.stop_replicas();
    save_and_restart();
  }
  tick_timer_.arm_no_later_than(node_.clock.now() + config_.heartbeat_interval / 4);
}

/// The writes that such a prover misses here belong to its own branch. Waiting for it would stop the majority.
void HistoryGuard::withdraw_prover(NodeId prover) {
  if (std::erase(state_.provers, prover) != 0 && !is_rolled_back()) {
    node_.traces.trace({"group.rollback_withdrawn", prover.value()});
    state_.ancestry.note_served_unaware();
    for (const auto& [group, hosted] : groups_.all()) {
      hosted.runtime->cancel_rollback_recovery();
    }
    end_rollback();
  }
}

void HistoryGuard::end_rollback() {
  state_.provers.clear();
  state_.ancestry.finish_repair();
  disk_.save(NodeId());
}

void HistoryGuard::on_tick(std::uint64_t) {
  if (groups_.is_stopped()) {
    return;
  }
  const auto intervals = static_cast<Duration::rep>(1 + groups_.all().size() / kGroupsPerTickInterval);
  if (is_rolled_back() || state_.may_lack_groups) {
    tick_timer_.arm(node_.clock.now() + intervals * config_.heartbeat_interval);
    check_repair();
  }
  check_forks();
}

/// Such a voter keeps its data, and does not vote even after its rejoin. The others elect their most recent log.
bool HistoryGuard::awaits_only_diverged_voters(const CoreDriver& replica) const {
  if (diverged_.empty() || state_.may_lack_groups) {
    return false;
  }
  std::vector<NodeId> absent = replica.core().status().membership.voters;
  std::erase_if(absent, [this](NodeId voter) { return voter == config_.self || node_.mesh->is_up(voter); });
  return !absent.empty() && std::ranges::all_of(absent, [this](NodeId voter) { return diverged_.contains(voter); });
}

/// A prover may be a learner, or a voter that this disk does not know. The wait is limited, because the prover may
/// not have this group, or may have been removed. Ranges need no wait of their own: they wait for the range table.
bool HistoryGuard::awaits_prover(const ReplicaImpl& replica) const {
  if (is_range(replica.group()) || !replica.has_untrusted_state() || !replica.status().leader.is_none()) {
    return false;
  }
  return node_.history.is_listening || std::ranges::any_of(state_.provers, [&](NodeId prover) {
           const Instant absent_limit = provers_linked_at_ + kElectionTimeoutsForAbsentProver * config_.silence_limit;
           const std::optional<Instant> linked = node_.mesh->up_since(prover);
           return !replica.has_compared_with(prover) &&
                  node_.clock.now() < (linked ? *linked + config_.silence_limit : absent_limit);
         });
}

void HistoryGuard::check_repair() {
  if (std::ranges::all_of(state_.provers, [this](NodeId prover) { return node_.mesh->is_up(prover); })) {
    provers_linked_at_ = node_.clock.now();
  }
  bool is_repaired = true;
  for (const auto& [group, hosted] : groups_.all()) {
    if ((hosted.replica == nullptr || !awaits_prover(*hosted.replica)) &&
        hosted.runtime->continue_rollback_recovery()) {
      continue;
    }
    is_repaired = false;
    if (awaits_only_diverged_voters(*hosted.runtime)) {
      state_.ancestry.note_served_unaware();
      hosted.runtime->cancel_rollback_recovery();
    } else if (hosted.replica != nullptr) {
      hosted.replica->compare_with(state_.provers);  // they may have replaced the voters that this disk knows
    }
  }
  if (!is_repaired || (!repaired_at_frame_ && !is_complete_())) {
    return;
  }
  repaired_at_frame_ = repaired_at_frame_.value_or(node_.log.added_frames());
  if (node_.log.durable_frames() < *repaired_at_frame_) {
    return;
  }
  repaired_at_frame_.reset();
  state_.may_lack_groups = false;
  state_.member_urls.clear();
  if (!is_rolled_back()) {
    disk_.save(NodeId());
    return;
  }
  end_rollback();
  node_.traces.trace({"group.rollback_repaired"});
  events_.on_history_event(HistoryEvent::repaired, NodeId());
}

// ---- a fork -------------------------------------------------------------------------------------------------

/// A late prover may have replicas that were replaced here. It must compare them before it is told to delete them.
void HistoryGuard::on_peer_up(NodeId peer) {
  diverged_.erase(peer);
  if (node_.history.late_provers.contains(peer)) {
    for (const auto& [group, hosted] : groups_.all()) {
      if (hosted.replica != nullptr && hosted.runtime->is_started()) {
        hosted.replica->compare_with({&peer, 1});
      }
    }
  }
}

void HistoryGuard::on_fork(NodeId peer, const peer::Divergence& fork) {
  node_.traces.trace({"group.fork_found", fork.group.value(), fork.index.value()});
  const peer::Refusal refusal = peer::fork_refusal(config_.self, peer, fork);
  diverged_[peer].refusal = refusal;
  node_.mesh->exclude(peer, refusal);
  withdraw_prover(peer);
  tick_timer_.arm_no_later_than(node_.clock.now());
}

void HistoryGuard::on_refused_by(NodeId peer, const peer::Refusal& refusal) {
  if (!refusal.has_divergence() || is_quarantined()) {
    return;
  }
  diverged_[peer] = {refusal, true};
  if (refusal.code == peer::RefusalCode::forked) {
    on_fork(peer, refusal.divergence);
  } else {
    withdraw_prover(peer);
  }
}

/// A node that has caught up knows all members of its own history.
std::optional<peer::Refusal> HistoryGuard::on_unknown_prover(NodeId prover, bool is_voter) {
  if (!is_quarantined() && is_rolled_back() &&
      (groups_.all().begin()->second.runtime->core().status().leader.is_none() ||
       !std::ranges::all_of(node_.mesh->links(), &peer::LinkStatus::up))) {
    node_.mesh->set_peer({prover, ""});  // it may have the most recent log. Its next connection is accepted
  }
  if (is_quarantined() || is_rolled_back() || !events_.has_all_groups()) {
    return std::nullopt;
  }
  const auto& [group, first] = *groups_.all().begin();
  const peer::Divergence fork{group, first.runtime->core().status().commit,
                              "disks were rolled back to before a member was added"};
  const Diverged found{peer::fork_refusal(config_.self, prover, fork), true, true};
  if (diverged_.size() >= peer::KnownIncarnations::kMaxNodes) {
    return found.refusal;
  }
  Diverged& diverged = diverged_.try_emplace(prover, found).first->second;
  diverged.is_unknown_voter = is_voter;
  diverged.heard_at = node_.clock.now();
  tick_timer_.arm_no_later_than(node_.clock.now());
  return diverged.refusal;
}

/// Counts only peers that know of the fork. Others could go on waiting for this node after it has stopped.
bool HistoryGuard::has_forked(NodeId node) const {
  const auto found = diverged_.find(node);
  return found != diverged_.end() && found->second.knows_it && found->second.refusal.code == peer::RefusalCode::forked;
}

/// If the cluster has grown in the lost time, each side may have a quorum of the members that it knows.
bool HistoryGuard::is_outnumbered(const consensus::Membership& members) const {
  const auto forked = std::ranges::count_if(members.voters, [this](NodeId node) { return has_forked(node); });
  const auto unknown = std::ranges::count_if(diverged_, [](const auto& one) { return one.second.is_unknown_voter; });
  return unknown > 0 && forked + unknown > std::ssize(members.voters) - forked;
}

void HistoryGuard::check_forks() {
  const auto has_forked = std::bind_front(&HistoryGuard::has_forked, this);
  for (const auto& [node, diverged] : diverged_) {
    // A fork in one group divides the nodes in all groups, so the first group decides if this one cannot.
    for (const GroupId group : {diverged.refusal.divergence.group, groups_.all().begin()->first}) {
      ReplicaImpl* const replica = groups_.replica(group);
      if (replica == nullptr || !has_forked(node)) {
        continue;
      }
      const consensus::Membership members = replica->status().membership;
      if (quorum::has_quorum({members.voters, {}, members.weights}, has_forked) ||
          (diverged.is_unknown && is_outnumbered(members))) {
        node_.owner.quarantine(diverged.refusal.divergence);
        return;
      }
      replica->compare_with(members.voters);
    }
  }
}

void HistoryGuard::quarantine(const peer::Divergence& divergence) {
  node_.traces.trace({"group.quarantined", divergence.group.value(), divergence.index.value()});
  state_.quarantine = divergence;
  node_.history.is_quarantined = true;
  state_.member_urls = consensus::encode_configuration({{}, node_.owner.member_urls()}).view();
  save_and_restart();
  for (const peer::LinkStatus& link : node_.mesh->links()) {
    node_.mesh->exclude(link.node, peer::quarantine_refusal(config_.self, divergence));
  }
  diverged_.clear();
}

}  // namespace quorate::group
