#pragma once
// Measures this node's condition, publishes it in the links' gossip, and keeps the conditions of its peers.
//
// Invariants:
// 1. A node counts as slow only relative to its peers. If all are equally slow, none is. A node probes its disk
//    while that of a peer stalls, so an idle disk does not pass for a working one.
// 2. Conditions are hints. They decide who leads and which writes are refused, but safety never depends on them.
// Owned by the host, on the node's loop.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "consensus/contract/core.h"
#include "group/conditions/loop_load.h"
#include "group/conditions/node_condition.h"
#include "group/conditions/write_admission.h"
#include "group/headroom_meter.h"
#include "group/host_config.h"
#include "group/host_context.h"

namespace quorate::group {

/// A flag that follows a noisy signal with a delay in each direction.
class Hysteresis {
 public:
  constexpr Hysteresis(int ticks_to_set, int ticks_to_clear) : to_set_(ticks_to_set), to_clear_(ticks_to_clear) {}

  /// Takes the signal of one tick, and returns the flag.
  bool update(bool signal) {
    differing_ = signal == is_set_ ? 0 : differing_ + 1;
    if (differing_ >= (is_set_ ? to_clear_ : to_set_)) {
      is_set_ = signal;
      differing_ = 0;
    }
    return is_set_;
  }

 private:
  int to_set_;
  int to_clear_;
  int differing_ = 0;
  bool is_set_ = false;
};

class ConditionMonitor {
 public:
  /// A node that was slow is trusted again after this many election timeouts without trouble.
  static constexpr int kTicksToRecover = 30;

  /// All arguments outlive this object.
  ConditionMonitor(const HostConfig& config, HostContext& node, env::FileSystem& files);

  // ---- measuring. The mesh must have started.
  /// Call it once per election timeout.
  void tick(ProgressReport progress);
  /// Call it when the disk is about to get this many bytes. A fast writer is thus noticed between two ticks.
  void note_written(std::uint64_t bytes);
  /// Reports the memory of the state machines. Needed only with HostConfig::max_data_memory_bytes or has_pressure().
  void note_data_memory(std::uint64_t bytes);
  /// See Host::lend_data_memory(). It takes effect with the next note_data_memory().
  void set_lent_memory(std::uint64_t bytes) { lent_memory_bytes_ = bytes; }
  void set_leader_state(MovePause pause, std::vector<ChosenLeader> chosen_leaders);
  /// Raises the penalty for transfers of this reason.
  void note_move(MoveReason reason, std::uint32_t penalty);
  void on_gossip(NodeId peer);
  void on_peer_down(NodeId peer);

  // ---- the nodes
  [[nodiscard]] const NodeCondition& own() const { return own_; }
  /// Null if there is no link to `node`, or it runs an older version. `node` may be this node.
  [[nodiscard]] const NodeCondition* find(NodeId node) const;
  [[nodiscard]] const std::map<NodeId, NodeCondition>& peers() const { return peers_; }
  [[nodiscard]] HeadroomMeter::Situation situation() const;
  /// For how many election timeouts the link to `node` has been up.
  [[nodiscard]] std::int64_t ticks_linked_to(NodeId node) const;
  /// The highest penalty that any node has for this reason.
  [[nodiscard]] std::uint32_t move_penalty(MoveReason reason) const;
  /// True if this node has no link to `node`, but one of its peers has.
  [[nodiscard]] bool is_reachable_only_for_others(NodeId node) const;
  /// False if round trips must not choose the leader: there are no leader priorities, or this node's loop is busy.
  [[nodiscard]] bool compares_round_trips() const { return config_.leader_priority && !loop_load_.is_busy(); }
  [[nodiscard]] const LoopLoad& load() const { return loop_load_; }
  /// The round-trip time between any two nodes, this one included; nullopt if they have no link. `own` is this node's
  /// current gossip.
  [[nodiscard]] std::optional<Duration> round_trip(const peer::Gossip& own, NodeId from, NodeId to) const;

  // ---- the storage engine
  /// Like env::RecordStore::stalled(). An engine that accepts writes now and then between two ticks makes progress.
  [[nodiscard]] bool poll_engine_stalled();
  /// Called when a saturated engine has made room for more entries.
  void note_engine_progress() { stalled_ticks_ = 0; }
  /// True if the engine has made no progress for a long time, whatever the peers' engines do.
  [[nodiscard]] bool has_hung_engine() const {
    return engine_stall() >= stall_limit() + 2 * config_.mesh.silence_limit;
  }
  /// True if this node's engine has been stalled for much longer than that of `peer`.
  [[nodiscard]] bool is_engine_behind(const NodeCondition& peer) const;

  // ---- disk space, inodes and memory
  /// True if any node has pressure on a resource. If not, and the engine works, everything is admitted.
  [[nodiscard]] bool has_pressure() const { return has_pressure_; }
  [[nodiscard]] bool is_below_reserve() const { return own_.disk.pressure != Pressure::none; }
  [[nodiscard]] const Occupancy& data_memory() const { return data_memory_; }
  /// is_space_low(), for the disk of the log.
  [[nodiscard]] bool has_low_log_space() const { return low_space_at_.has_value(); }
  [[nodiscard]] const Occupancy& inodes() const { return inodes_; }
  /// See Replica::admit_write() and Replica::min_free_disk_bytes().
  [[nodiscard]] Admitted admit_write(const WriteAdmission::Group& group, WriteKind kind, std::uint64_t bytes);
  [[nodiscard]] std::uint64_t min_free_bytes() const { return min_free_bytes_; }
  /// True if entries arrive faster than the log is synced, so that further ones would fill the memory. A member that
  /// a leader waits for stays below this limit, because the leader limits its uncommitted bytes.
  [[nodiscard]] bool is_log_overrun() const { return node_.log.unsynced_bytes() / 2 > config_.max_unsynced_bytes; }
  /// See consensus::Receive::has_room. The limit leaves space for a leader's window below that of is_log_overrun().
  [[nodiscard]] bool has_room_for_entries() const {
    return node_.log.unsynced_bytes() < config_.max_unsynced_bytes / 4;
  }
  /// False if this node must drop a message with `bytes` of entries or of a snapshot.
  [[nodiscard]] bool admit_data(const WriteAdmission::Group& group, std::size_t bytes, bool is_snapshot);
  /// The free space that this node lacks to receive a snapshot; see missing_for_copy().
  [[nodiscard]] std::uint64_t missing_for_snapshot(GroupId group, const consensus::Membership& members,
                                                   std::uint64_t stored_bytes, std::uint64_t more_bytes) const {
    return admission_.missing_for_snapshot({group, members}, data_disk_, stored_bytes, more_bytes);
  }
  /// The same for a copy of its own state. That must leave the reserve alone, or writes would be refused.
  [[nodiscard]] std::uint64_t missing_for_own_copy(std::uint64_t stored_bytes, std::uint64_t more_bytes) const {
    return missing_for_copy(data_disk_, WriteKind::growth, stored_bytes, more_bytes);
  }
  /// True while the log's disk has a little more than its reserve free, even after the writes until the next
  /// measurement.
  [[nodiscard]] bool is_clear_of_reserve() const;

 private:
  void measure_space();
  void measure_inodes();
  [[nodiscard]] std::uint64_t release_log_if_low(const DiskState& log_disk);
  [[nodiscard]] bool measure_writes();
  [[nodiscard]] Duration slow_write() const;
  [[nodiscard]] bool measure_engine();
  void on_probed(std::uint64_t) { probe_ticks_ = 0; }
  [[nodiscard]] Duration engine_stall() const;
  [[nodiscard]] Duration stall_limit() const;
  [[nodiscard]] bool responds_slowly() const;
  /// Like find(), but a connected node that has not gossiped yet counts as healthy.
  [[nodiscard]] const NodeCondition* find_or_assume(NodeId node) const;
  void update_pressure();
  void publish(bool is_urgent);

  const HostConfig& config_;
  HostContext& node_;
  env::FileSystem& files_;
  NodeCondition own_;
  std::map<NodeId, NodeCondition> peers_;
  DiskState data_disk_;  ///< `own_.disk` may describe the disk of the log instead
  Occupancy data_memory_;
  std::uint64_t lent_memory_bytes_ = 0;
  Occupancy inodes_;
  bool has_pressure_ = false;
  WriteAdmission admission_;
  std::uint64_t min_free_bytes_ = UINT64_MAX;
  std::uint64_t engine_bytes_ = 0;  ///< the engine's size at the last note_written()
  std::uint64_t unmeasured_bytes_ = 0;
  std::uint64_t ticks_ = 0;
  std::optional<std::uint64_t> low_space_at_;  ///< the tick at which the log's disk became low on space

  wal::LogStats log_at_tick_;
  Duration write_latency_at_tick_{};
  std::optional<Instant> waits_since_;  ///< the first tick that saw a log write which is still not durable
  int probe_ticks_ = 0;    ///< the ticks that have seen the running probe of the engine, including its first
  int stalled_ticks_ = 0;  ///< the ticks since the engine last accepted writes
  std::uint64_t engine_stall_at_ = 0;  ///< the tick that set NodeCondition::engine_stall
  LoopLoad loop_load_;
  Hysteresis slow_disk_{3, kTicksToRecover};
  Hysteresis slow_responses_{5, kTicksToRecover};
};

}  // namespace quorate::group
