#pragma once
// Injects the faults of a run: a mix drawn from the seed, so that some runs have one kind of fault and some have all
// kinds.
//
// At most a minority of nodes is down at a time. The exception is a power loss of all nodes, from which the cluster
// must recover unaided. Every fault is counted; a search reports a coverage gap if some kind never occurred.
// If a schedule is given, only its events occur. Details that it omits take their minimum value.
// Owned by the run.

#include <array>
#include <cstdint>
#include <map>
#include <string_view>
#include <vector>

#include "testing/sim/cluster.h"
#include "testing/sim/faults/disk_faults.h"
#include "testing/sim/faults/membership_operator.h"
#include "testing/world/random.h"
#include "testing/world/schedule.h"

namespace quorate::sim {

class FaultInjector {
 public:
  /// Receives the injector's events. For example, clients must learn that a node's incarnation has ended.
  class Listener {
   public:
    virtual ~Listener() = default;
    virtual void on_process_ended(std::uint32_t node) = 0;
    /// The node failed to start, and no fault explains it. This is a violation.
    virtual void on_start_failed(std::uint32_t node, const Error& reason) = 0;
    virtual void on_fault(Fault fault, std::uint32_t node) = 0;
    /// The fault has happened. The event has everything that a schedule needs to reproduce it.
    virtual void on_fault_event(const FaultEvent& event) = 0;
    virtual void on_backup(Result<Backup> backup) = 0;
    /// The leader of some group; 0: there is none.
    [[nodiscard]] virtual std::uint32_t current_leader() const = 0;
  };

  /// Injects the faults in `schedule` if it is set; otherwise draws them from `random`.
  FaultInjector(Cluster& cluster, Random random, std::optional<FaultSchedule> schedule, Listener& listener);

  /// Injects faults until `until`.
  void start(Instant until);
  /// Heals every fault and starts every node, for the liveness phase.
  void heal();

  /// Called when a node stops itself. Returns true if a disk fault explains `reason`; the node is then restarted.
  [[nodiscard]] bool on_node_stopped(std::uint32_t node, const Error& reason);

  [[nodiscard]] const FaultCounts& counts() const { return counts_; }

 private:
  /// A copy of a node's directory, which an impostor will use.
  struct Copy {
    NodeDirectory directory;
    Duration until_noticed{};
  };

  void draw_mix();
  void start_ambient(const FaultEvent& event);
  void next(std::uint64_t);
  void inject_scheduled(std::uint64_t number);
  void inject();
  void fail_disk(std::uint32_t node);
  void heal_disk(std::uint64_t node);
  void damage_log(std::uint32_t node);
  void restart_if_damaged(std::uint64_t node);
  void scatter_damage();
  void transfer_leadership();
  void change_membership();
  void take_backup(std::uint32_t node);
  // Network faults, implemented in links.cc.
  void cut();
  void swizzle();
  void clog(std::uint64_t node);
  void unclog(std::uint64_t node);
  void blackhole(std::uint32_t node);
  void heal_network(std::uint64_t);
  // Process faults, implemented in incarnations.cc.
  void take_down(std::uint32_t node, bool power);
  void take_down_stopped(std::uint64_t node);
  void bring_up(std::uint64_t node);
  void loop_crashes(std::uint32_t node);
  void crash_again(std::uint64_t node);
  void lose_directory(std::uint32_t node);
  void copy_directory(std::uint32_t node);
  void put_back_copy(std::uint64_t node);
  /// True if all other nodes know this incarnation, so that they would reject an impostor.
  [[nodiscard]] bool is_known_to_all(std::uint32_t node);
  void begin_impostor(std::uint32_t node, NodeDirectory directory, Duration until_noticed);
  /// Makes `event` the current fault event. end_event() reports it to the listener if it had an effect.
  void begin_event(FaultEvent event);
  void end_event();
  void count(std::uint32_t node = 0);
  [[nodiscard]] static Duration milliseconds(std::uint64_t count) {
    return std::chrono::milliseconds(static_cast<std::int64_t>(count));
  }
  /// Returns the next parameter of the current event, such as a duration, in [low, high]. It comes from the schedule if
  /// there is one, and is drawn at random otherwise.
  std::uint64_t detail(std::uint64_t low, std::uint64_t high);
  [[nodiscard]] std::uint32_t draw_victim();
  [[nodiscard]] std::uint32_t random_node();

  Cluster& cluster_;
  Random random_;
  Listener& listener_;
  std::optional<FaultSchedule> schedule_;
  std::vector<Fault> enabled_;  ///< the faults to draw from if there is no schedule
  FaultEvent event_;            ///< the current event
  bool had_effect_ = false;     ///< the current event had an effect
  std::size_t next_detail_ = 0;
  Instant until_{};
  Duration interval_{};
  bool healed_ = false;
  FaultCounts counts_{};
  std::map<std::uint32_t, Copy> copies_;
  MembershipOperator operator_;
  DiskFaults disks_;
};

}  // namespace quorate::sim
