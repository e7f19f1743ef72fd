#include "consensus/replicated_log/quiescence.h"

#include <algorithm>
#include <utility>
#include <variant>

namespace quorate::consensus {
namespace {

/// When another member wakes a quiesced follower, the follower assumes for this many election timeouts that its
/// connected leader is alive. The leader may be slow to respond: the waking member has usually just restarted, and may
/// have woken thousands of groups on the leader's node at once.
constexpr Duration::rep kTimeoutsOfTrust = 3;

/// Returns the leader's progress record for `node`. Null if the replica is not the leader, or `node` is not its
/// follower.
Progress* progress_of(const StepContext& replica, NodeId node) {
  if (replica.leader_state == nullptr) {
    return nullptr;
  }
  const auto found = std::ranges::find(replica.leader_state->followers, node, &Progress::node);
  return found == replica.leader_state->followers.end() ? nullptr : &*found;
}

bool is_caught_up(const StepContext& replica, const Progress& follower) {
  return replica.links.is_up(follower.node()) && follower.mode() == Progress::Mode::replicate &&
         follower.match() == replica.log.last_index() && !follower.is_in_repair();
}

/// True if the leader must wait for this follower before quiescing: it is connected but not caught up. A disconnected
/// follower is not waited for, because PeerUp will announce its return. So a group can quiesce while a member is down.
bool is_awaited(const StepContext& replica, const Progress& follower) {
  return replica.links.is_up(follower.node()) && !is_caught_up(replica, follower);
}

bool awaits_follower(const StepContext& replica) {
  return std::ranges::any_of(replica.leader_state->followers,
                             [&replica](const Progress& follower) { return is_awaited(replica, follower); });
}

/// Sends Quiesce to the followers that have the whole log and are awake.
void quiesce_followers(const StepContext& replica) {
  const LogIndex before =
      std::exchange(replica.min_match, std::max(replica.min_match, replica.leader_state->lowest_match()));
  // When the slowest member has caught up, send Quiesce again even to quiesced followers: the new min_match lets them
  // discard their logs.
  const bool all_have_all = replica.min_match == replica.commit && before < replica.min_match;
  for (Progress& follower : replica.leader_state->followers) {
    if (is_caught_up(replica, follower) && (follower.quiesced_at != replica.commit || all_have_all)) {
      follower.quiesced_at = replica.commit;
      follower.commit_sent = replica.commit;
      replica.send(follower.node(),
                   Quiesce{.term = replica.term, .commit = replica.commit, .min_match = replica.min_match});
    }
  }
}

}  // namespace

// ---- each step ------------------------------------------------------------------------------------------

void Quiescence::begin_step(const StepContext& replica, const Input& input) {
  if (!is_quiesced_ || replica.leader_state != nullptr) {
    return;
  }
  if (std::holds_alternative<Read>(input)) {
    wake(replica, 1);  // no Wake message is needed, because the forwarded read wakes the leader
  } else if (std::holds_alternative<Propose>(input) || std::holds_alternative<Reconfigure>(input) ||
             std::holds_alternative<TransferLeadership>(input)) {
    wake_and_query_leader(replica, 1);
  }
}

bool Quiescence::end_step(const StepContext& replica) {
  if (replica.leader_state == nullptr) {
    if (is_quiesced_ && replica.leader.is_none() && replica.can_find_leader()) {
      wake(replica, 1);
    }
    return false;
  }
  if (!is_quiesced_) {
    // A leader without followers has no heartbeat timer that could quiesce it later, so it quiesces here if it is idle.
    is_quiesced_ = replica.leader_state->followers.empty() && is_idle(replica);
    return false;
  }
  if (!is_idle(replica)) {
    replica.trace(ReplicatedLogPoint::leader_wakes, replica.commit.value());
    set_quiesced(false);
    replica.leader_state->silent_ticks = 0;
    return true;
  }
  quiesce_followers(replica);
  if (const bool awaits = awaits_follower(replica); awaits != (pause_ != 0)) {
    set_pause(replica, awaits ? 1 : 0);
  }
  return false;
}

// ---- the leader -----------------------------------------------------------------------------------------

bool Quiescence::is_idle(const StepContext& replica) const {
  const Leadership* leader_state = replica.leader_state;
  if (!replica.config.may_quiesce || leader_state == nullptr) {
    return false;
  }
  const bool has_pending_entries =
      replica.commit != replica.log.last_index() || leader_state->own_match != replica.commit;
  const bool has_pending_requests = !leader_state->reads.is_empty() || leader_state->transfer;
  if (has_pending_entries || has_pending_requests || !replica.memberships.current().is_voter(replica.config.self)) {
    return false;
  }
  const auto has_all = [&replica](NodeId node) {
    const Progress* follower = progress_of(replica, node);
    return node == replica.config.self || (follower != nullptr && is_caught_up(replica, *follower));
  };
  return quorum::has_quorum(replica.voters, has_all);
}

bool Quiescence::is_quiesced_with(const StepContext& replica, const Progress& follower) const {
  return is_quiesced_ && is_caught_up(replica, follower);
}

void Quiescence::on_notice_timer(const StepContext& replica) {
  if (!is_quiesced_ && is_idle(replica) && !awaits_follower(replica)) {
    replica.output.emit(CancelTimer{TimerKind::heartbeat});
    quiesce_leader(replica);
    quiesce_followers(replica);
  }
}

void Quiescence::on_idle_heartbeat_timer(const StepContext& replica, const Heartbeat& heartbeat) {
  if (!is_quiesced_) {
    quiesce_leader(replica);
  }
  for (Progress& follower : replica.leader_state->followers) {
    if (is_awaited(replica, follower)) {
      follower.on_heartbeat_tick();
      replica.send(follower.node(), heartbeat);
    }
  }
  const std::uint64_t longest = 2 * heartbeats_per_election_timeout(replica.config);
  set_pause(replica, awaits_follower(replica) ? std::clamp<std::uint64_t>(2 * pause_, 1, longest) : 0);
}

/// Shortens the pause between heartbeats when a lagging follower responds. That follower is not quiesced, so it needs a
/// heartbeat before its election timer expires.
void Quiescence::after_message(const StepContext& replica, NodeId from) {
  if (from == replica.leader) {
    has_excused_leader_ = false;
  }
  const std::uint64_t in_time = std::max<std::uint64_t>(heartbeats_per_election_timeout(replica.config) / 2, 1);
  const Progress* follower = pause_ > in_time ? progress_of(replica, from) : nullptr;
  if (follower != nullptr && is_awaited(replica, *follower)) {
    set_pause(replica, in_time);
  }
}

void Quiescence::note_awake(const StepContext& replica, NodeId node) {
  if (Progress* follower = progress_of(replica, node); follower != nullptr) {
    follower->quiesced_at = LogIndex();
  }
}

void Quiescence::quiesce_leader(const StepContext& replica) {
  replica.trace(ReplicatedLogPoint::leader_quiesces, replica.commit.value());
  is_quiesced_ = true;
}

void Quiescence::set_pause(const StepContext& replica, std::uint64_t heartbeats) {
  pause_ = heartbeats;
  if (heartbeats == 0) {
    replica.output.emit(CancelTimer{TimerKind::heartbeat});
    return;
  }
  const Duration delay = replica.config.heartbeat_interval * static_cast<Duration::rep>(heartbeats);
  replica.output.set_timer(TimerKind::heartbeat, delay, delay);
}

// ---- other roles ----------------------------------------------------------------------------------------

void Quiescence::quiesce_follower(const StepContext& replica) {
  is_quiesced_ = true;
  replica.output.emit(CancelTimer{TimerKind::election});
}

void Quiescence::on_no_leader(const StepContext& replica) {
  if (!replica.can_find_leader()) {
    replica.trace(ReplicatedLogPoint::waits_for_links, replica.term.value());
    quiesce_follower(replica);
  } else if (replica.role != Role::pre_candidate && replica.role != Role::candidate) {
    // A learner or a damaged replica sends no pre-vote, so without a Wake a quiesced leader would never hear from it.
    if (!replica.term.is_none()) {
      replica.send_to_voters(replica.encode_message(Wake{.term = replica.term}));
    }
    wake(replica, 1);
  }
}

void Quiescence::wake(const StepContext& replica, Duration::rep timeouts) {
  is_quiesced_ = false;
  const Duration timeout = replica.config.election_timeout;
  if (replica.leader.is_none()) {
    replica.output.set_timer(TimerKind::election, timeout, 2 * timeout);
    return;
  }
  replica.trace(ReplicatedLogPoint::follower_wakes, replica.leader.value());
  replica.leader_contact = LeaderContact::fresh;
  replica.output.set_timer(TimerKind::election, timeouts * timeout, timeouts * timeout);
}

void Quiescence::wake_and_query_leader(const StepContext& replica, Duration::rep timeouts) {
  wake(replica, timeouts);
  if (!replica.leader.is_none()) {
    replica.send(replica.leader, Wake{.term = replica.term});
  }
}

// ---- leader failure detection --------------------------------------------------------------------------

bool Quiescence::on_peer_without_leader(const StepContext& replica, NodeId node) {
  if (replica.leader_state != nullptr) {
    note_awake(replica, node);
    return false;
  }
  if (node == replica.leader) {
    distrust_leader(replica);
    return true;
  }
  if (is_quiesced_ && !replica.leader.is_none()) {
    wake_and_query_leader(replica, kTimeoutsOfTrust);
  }
  return false;
}

/// Handles a link that has come up. Returns true if `node` was the leader and has restarted, so it no longer leads. A
/// leader that has not restarted gets one election timeout to respond, so that a brief link failure causes no election.
/// It gets that only once. Otherwise a link that keeps reconnecting, and delivers nothing, would prevent all elections.
bool Quiescence::on_peer_up(const StepContext& replica, NodeId node, bool has_restarted) {
  if (node != replica.leader) {
    return false;
  }
  if (has_restarted) {
    distrust_leader(replica);
  } else if (!std::exchange(has_excused_leader_, true) || is_quiesced_) {
    wake_and_query_leader(replica, 1);
  } else {
    replica.send(replica.leader, Wake{.term = replica.term});
  }
  return has_restarted;
}

bool Quiescence::on_peer_down(const StepContext& replica, NodeId node) {
  if (node != replica.leader) {
    return false;
  }
  distrust_leader(replica);
  return true;
}

void Quiescence::distrust_leader(const StepContext& replica) {
  replica.trace(ReplicatedLogPoint::leader_distrusted, replica.leader.value());
  is_quiesced_ = false;
  if (replica.role == Role::learner) {
    replica.output.set_timer(TimerKind::election, replica.config.election_timeout, replica.config.election_timeout);
  }
}

}  // namespace quorate::consensus
