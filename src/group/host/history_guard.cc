#include "group/host/history_guard.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/assert.h"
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
      stored_(disk.own()),
      events_(events),
      is_complete_(std::move(is_complete)),
      state_(load_history_state(stored_, is_forced_)) {
  node_.history = {.is_checked = config_.checks_history,
                   .incarnation = stored_.incarnation_of(config_.instance),
                   .heartbeat_interval = config_.heartbeat_interval,
                   .election_timeout = config_.silence_limit,
                   .is_quarantined = is_quarantined()};
  store_history_state(state_, stored_);
  if (is_forced_) {
    stored_.member_urls.clear();
  }
}

void HistoryGuard::handle(const HistoryInput& input) {
  state_ = next_state(state_, input);
  store_history_state(state_, stored_);
  node_.history.is_quarantined = is_quarantined();
}

consensus::CoreStatus HistoryGuard::status_of_first_group() const {
  return groups_.all().begin()->second.runtime->core().status();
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
  for (const NodeId node : diverged_.nodes()) {
    const bool is_member = std::ranges::count(node_.owner.member_urls(), node, &consensus::MemberUrls::node) != 0;
    if (is_member || diverged_.is_unknown_member(node)) {
      status.diverged_peers.emplace_back(node, diverged_.refusal_of(node));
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

void HistoryGuard::on_cluster_version() {
  const bool needs_unique_incarnations = config_.checks_history && node_.cluster_version >= kUniqueIncarnationsVersion;
  if (!needs_unique_incarnations || stored_.has_unique_incarnations) {
    return;
  }
  stored_.has_unique_incarnations = true;
  if (node_.mesh != nullptr) {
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
  std::erase_if(node_.history.late_provers, [this](NodeId prover) { return has_settled_link(prover); });
  diverged_.forget_unknown_members(node_.clock.now() - kAttemptsOfUnknownProver * config_.reconnect_max);
  for (auto at = groups_.all().begin(); at != groups_.all().end() && !is_range(at->first); ++at) {
    if (at->second.replica != nullptr) {
      at->second.replica->write_commit_note();
    }
  }
}

// ---- a rollback ---------------------------------------------------------------------------------------------

void HistoryGuard::on_replica_added(CoreDriver& replica) const {
  if (has_provers()) {
    replica.begin_rollback_recovery();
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
  provers_linked_at_ = node_.clock.now();
  const bool repeats_incarnation = seen.incarnation >= node_.history.incarnation;
  stored_.has_unique_incarnations |= repeats_incarnation;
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
  const auto intervals = static_cast<Duration::rep>(1 + groups_.all().size() / kGroupsPerTickInterval);
  if (stage() != HistoryStage::sound) {
    tick_timer_.arm(node_.clock.now() + intervals * config_.heartbeat_interval);
    check_repair();
  }
  check_forks();
}

/// Such a voter keeps its data, and does not vote even after its rejoin. The others elect their most recent log.
bool HistoryGuard::awaits_only_diverged_voters(const HostedGroups::Hosted& hosted) const {
  if (diverged_.empty() || reasons_of(state_).may_lack_groups) {
    return false;
  }
  const auto lacks_only_diverged = [this](std::vector<NodeId> voters) {
    std::erase_if(voters, [this](NodeId voter) { return voter == config_.self || node_.mesh->is_up(voter); });
    return !voters.empty() && std::ranges::all_of(voters, [this](NodeId voter) { return diverged_.contains(voter); });
  };
  // The replica's own campaign needs the voters of its own log. Before that, it waits for those of the most recent log.
  return lacks_only_diverged(hosted.runtime->core().status().membership.voters) ||
         (hosted.replica != nullptr && lacks_only_diverged(hosted.replica->most_recent_voters()));
}

/// This replica is linked to both sides of a fork, because it has no entry that either has committed at that index.
/// Neither side may be outvoted without it. So its vote counts again, and the election of this group decides its side.
/// Its other groups go on waiting, or they could elect a leader from the other side.
bool HistoryGuard::must_break_tie(const HostedGroups::Hosted& hosted) const {
  return !reasons_of(state_).may_lack_groups && hosted.replica != nullptr && hosted.replica->awaits_divided_voters();
}

/// A prover may be a learner, or a voter that this disk does not know. The wait is limited, because the prover may
/// not have this group, or may have been removed. Ranges need no wait of their own: they wait for the range table.
bool HistoryGuard::awaits_prover(const ReplicaImpl& replica) const {
  if (is_range(replica.group()) || !replica.has_untrusted_state() || !replica.status().leader.is_none()) {
    return false;
  }
  const auto is_awaited = [&](NodeId prover) {
    const Instant absent_limit = provers_linked_at_ + kElectionTimeoutsForAbsentProver * config_.silence_limit;
    const std::optional<Instant> linked = node_.mesh->up_since(prover);
    const Instant limit = linked ? *linked + config_.silence_limit : absent_limit;
    return !replica.has_compared_with(prover) && node_.clock.now() < limit;
  };
  return node_.history.is_listening || std::ranges::any_of(provers(), is_awaited);
}

bool HistoryGuard::continue_recoveries() {
  bool have_all_recovered = true;
  for (const auto& [group, hosted] : groups_.all()) {
    const bool must_wait = hosted.replica != nullptr && awaits_prover(*hosted.replica);
    if (!must_wait && hosted.runtime->continue_rollback_recovery()) {
      continue;
    }
    have_all_recovered = false;
    if (!must_wait && (awaits_only_diverged_voters(hosted) || must_break_tie(hosted))) {
      stored_.ancestry.note_served_unaware();
      hosted.runtime->cancel_rollback_recovery();
      if (hosted.replica != nullptr) {
        hosted.replica->on_recovery_cancelled();
      }
    } else if (hosted.replica != nullptr) {
      hosted.replica->compare_with(provers());  // they may have replaced the voters that this disk knows
    }
  }
  return have_all_recovered;
}

void HistoryGuard::check_repair() {
  if (std::ranges::all_of(provers(), [this](NodeId prover) { return node_.mesh->is_up(prover); })) {
    provers_linked_at_ = node_.clock.now();
  }
  if (!continue_recoveries()) {
    return;
  }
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
void HistoryGuard::on_peer_up(NodeId peer) {
  diverged_.forget(peer);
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
  diverged_.on_refused(peer, refusal);
  node_.mesh->exclude(peer, refusal);
  if (std::ranges::count(provers(), peer) != 0) {
    node_.history.late_provers.insert(peer);  // the fork shows that this node has served without it
  }
  withdraw_prover(peer);
  tick_timer_.arm_no_later_than(node_.clock.now());
}

void HistoryGuard::on_refused_by(NodeId peer, const peer::Refusal& refusal) {
  if (!refusal.has_divergence() || is_quarantined()) {
    return;
  }
  diverged_.on_refused_by(peer, refusal);
  if (refusal.code == peer::RefusalCode::forked) {
    on_fork(peer, refusal.divergence);
  } else {
    withdraw_prover(peer);
  }
}

/// A node that has caught up knows all members of its own history.
std::optional<peer::Refusal> HistoryGuard::on_unknown_prover(NodeId prover, bool is_voter) {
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
  if (!diverged_.on_unknown_member(prover, refusal, is_voter, node_.clock.now())) {
    return refusal;
  }
  tick_timer_.arm_no_later_than(node_.clock.now());
  return diverged_.refusal_of(prover);
}

std::optional<peer::QuorumClaim> HistoryGuard::quorum_claim_for(NodeId peer) const {
  if (!diverged_.has_confirmed_fork(peer)) {
    return std::nullopt;
  }
  const consensus::CoreStatus first = status_of_first_group();
  const consensus::Membership& members = first.membership;
  const auto is_on_this_side = [this](NodeId voter) { return voter == config_.self || has_settled_link(voter); };
  if (first.leader.is_none() ||
      !quorum::has_quorum({members.voters, members.outgoing_voters, members.weights}, is_on_this_side)) {
    return std::nullopt;
  }
  const bool is_prover = diverged_.is_unknown_member(peer) || node_.history.late_provers.contains(peer);
  return peer::QuorumClaim{.is_intact = !is_prover, .voters = checksum_of_voters(members)};
}

void HistoryGuard::on_quorum_claim(NodeId peer, peer::QuorumClaim claim) {
  if (diverged_.has_confirmed_fork(peer)) {
    diverged_.on_quorum_claim(peer, claim, quorum_claim_for(peer), status_of_first_group().membership);
    tick_timer_.arm_no_later_than(node_.clock.now());
  }
}

void HistoryGuard::check_forks() {
  for (const NodeId node : diverged_.nodes()) {
    if (!diverged_.has_confirmed_fork(node)) {
      continue;
    }
    const peer::Divergence fork = diverged_.refusal_of(node).divergence;
    // A fork in one group divides the nodes in all groups, so the first group decides if this one cannot.
    for (const GroupId group : {fork.group, groups_.all().begin()->first}) {
      ReplicaImpl* const replica = groups_.replica(group);
      if (replica == nullptr) {
        continue;
      }
      const consensus::Membership members = replica->status().membership;
      if (diverged_.is_outvoted_by(node, members)) {
        node_.owner.quarantine(fork);
        return;
      }
      if (group == fork.group && members.is_voter(node)) {
        replica->report_fork_to(members.voters);
      } else {
        replica->compare_with(members.voters);
      }
    }
  }
}

void HistoryGuard::quarantine(const peer::Divergence& divergence) {
  QUORATE_ASSERT(groups_.is_stopped(), "a quarantined node runs no replica", divergence.group);
  node_.traces.trace({"group.quarantined", divergence.group.value(), divergence.index.value()});
  handle(Outvoted{divergence});
  stored_.member_urls = consensus::encode_configuration({{}, node_.owner.member_urls()}).view();
  save_and_restart();
  for (const peer::LinkStatus& link : node_.mesh->links()) {
    node_.mesh->exclude(link.node, peer::quarantine_refusal(config_.self, divergence));
  }
  diverged_ = {};
}

}  // namespace quorate::group
