#pragma once
// Decides when a replica of an idle group stops its timers, and what wakes it (CoreConfig::may_quiesce;
// docs/internals/design/replication.md#heartbeats-and-quiescence).
//
// A leader is idle when its whole log is committed, a quorum of connected voters has it, and no request waits. It then
// sends Quiesce to each follower that has the whole log, and stops its heartbeats. Quiesce needs no response: a
// follower that misses it times out and starts a pre-vote.
//
// A non-leader stops its election timer in two cases. After Quiesce it trusts its leader as long as their link is up.
// Without a leader it waits until enough voters are connected for an election.
//
// Invariants:
// 1. Between steps a quiesced leader is idle.
// 2. A connected follower that lags gets heartbeats, at growing intervals. These heartbeats wake no other follower.
// 3. A replica that wakes has an election timer. So a lost message causes only a delay.
// 4. Every request wakes a replica, and so does every sign that another member has no leader.
// 5. A replica starts no timer before its first PeerUp. This lets the runtime stagger the groups at startup.
// 6. Safety does not depend on quiescence: commits and reads need the responses of a quorum, as always.
// Owned by a core.

#include <cstdint>

#include "consensus/contract/input.h"
#include "consensus/replicated_log/step_context.h"

namespace quorate::consensus {

class Quiescence {
 public:
  /// A quiesced leader sends no regular heartbeats to followers that have its whole log. A quiesced non-leader runs no
  /// election timer.
  [[nodiscard]] bool is_quiesced() const { return is_quiesced_; }
  /// The delay of a quiesced leader's heartbeat timer, in heartbeat intervals. 0: the timer is off.
  [[nodiscard]] std::uint64_t pause() const { return pause_; }
  /// True if the link to the leader has come up, and the leader has sent nothing since.
  [[nodiscard]] bool has_excused_leader() const { return has_excused_leader_; }
  /// Called when the core itself starts or stops its timers. Emits nothing.
  void set_quiesced(bool quiesced) {
    is_quiesced_ = quiesced;
    pause_ = 0;
  }

  /// Wakes a quiesced follower if the input is a read, a proposal, a membership change or a leadership transfer.
  void begin_step(const StepContext& replica, const Input& input);
  /// Wakes a quiesced leader that is no longer idle after this step. Returns true in that case: the core must restart
  /// its heartbeats.
  [[nodiscard]] bool end_step(const StepContext& replica);

  // ---- the leader
  /// True if the replica is a leader that may quiesce now.
  [[nodiscard]] bool is_idle(const StepContext& replica) const;
  /// True if the leader is quiesced, and the follower needs no heartbeats.
  [[nodiscard]] bool is_quiesced_with(const StepContext& replica, const Progress& follower) const;
  /// Called when a delayed commit notification is due. An idle leader sends Quiesce instead, which also carries the
  /// commit index, so a single write costs no additional message.
  void on_notice_timer(const StepContext& replica);
  /// Handles the heartbeat timer of an idle leader. It skips check-quorum, and relies on the link state instead.
  void on_idle_heartbeat_timer(const StepContext& replica, const Heartbeat& heartbeat);
  /// Called after each message that the core has handled.
  void after_message(const StepContext& replica, NodeId from);
  /// Records that the election timer of `node` is running, so it needs another Quiesce.
  static void note_awake(const StepContext& replica, NodeId node);

  // ---- other roles
  /// Stops the election timer.
  void quiesce_follower(const StepContext& replica);
  /// Called when the election timer has expired and the replica knows no leader.
  void on_no_leader(const StepContext& replica);

  // ---- leader failure detection. These functions return true if `node` is the leader and is no longer trusted; the
  // core then shortens its election timeout.
  /// Called when `node` has sent Wake or has requested a vote, which shows that `node` is awake and is not leading.
  [[nodiscard]] bool on_peer_without_leader(const StepContext& replica, NodeId node);
  [[nodiscard]] bool on_peer_up(const StepContext& replica, NodeId node, bool has_restarted);
  [[nodiscard]] bool on_peer_down(const StepContext& replica, NodeId node);

 private:
  void quiesce_leader(const StepContext& replica);
  void set_pause(const StepContext& replica, std::uint64_t heartbeats);
  /// Starts the election timer. The leader, if there is one, is trusted for `timeouts` election timeouts.
  void wake(const StepContext& replica, Duration::rep timeouts);
  void wake_and_query_leader(const StepContext& replica, Duration::rep timeouts);
  void distrust_leader(const StepContext& replica);

  bool is_quiesced_ = false;
  bool has_excused_leader_ = false;
  std::uint64_t pause_ = 0;
};

}  // namespace quorate::consensus
