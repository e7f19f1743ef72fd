#pragma once
// Injects the faults of a run (simulator/world/schedule.h lists them). Each run enables a random subset, so that some
// runs have one kind of fault and some have nearly all: swarm testing (Groce et al. 2012). Each fault heals by itself.
//
// Every fault is recorded as an event. If a schedule of events is given, only those occur; details that it omits take
// their minimum value. A fault that is unsafe or impossible at its moment is skipped.
// Owned by the run.

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "simulator/sim/cluster.h"
#include "simulator/sim/faults/disk_faults.h"
#include "simulator/sim/faults/membership_operator.h"
#include "simulator/world/schedule.h"

namespace quorate::sim {

struct FaultOptions {
  FaultSet excluded;    ///< the faults that this kind of run cannot have
  FaultSet required;    ///< the faults that are enabled regardless of the random mix, unless they are excluded
  Duration interval{};  ///< the mean time between two faults
  /// If true, at most a minority of the servers is down at a time, unless all go down together. Otherwise any number
  /// may be down, and some faults last very long.
  bool keeps_majority = true;
  std::uint64_t percent_after_critical_step = 0;  ///< the chance of a fault after Cluster::on_critical_step()
  std::uint64_t max_clock_jump_ms = 1'000'000'000;
  std::optional<FaultSchedule> schedule{};  ///< if set, replaces the random faults
  /// Called for every fault that is injected. Put these events into `schedule` to reproduce them in another run.
  std::function<void(const FaultEvent&)> on_fault{};

  void exclude(Fault fault) { excluded.set(std::to_underlying(fault)); }
  void exclude(bool (*is_excluded)(Fault));
  void require(bool (*is_required)(Fault));
};

class FaultInjector {
 public:
  FaultInjector(Cluster& cluster, FaultOptions options, Random random);

  /// Injects faults for `time` from now. Then heals all of them, and starts every server. Call it before the servers
  /// start, because a clock's rate must not change while its timers are armed.
  void start(Duration time);
  [[nodiscard]] bool have_ended() const { return healed_; }
  /// Ends the process, and starts a new one after `time`.
  void take_down(Server& server, bool loses_power, Duration time);
  /// A random number if this run has Fault::cloned_disk, which the run carries out after the other faults.
  [[nodiscard]] std::optional<std::uint64_t> clone_choice() const { return clone_choice_; }
  /// Like clone_choice(), for Fault::lasting_fault.
  [[nodiscard]] std::optional<std::uint64_t> lasting_choice() const { return lasting_choice_; }
  /// Like clone_choice(), for Fault::old_copy.
  [[nodiscard]] std::optional<std::uint64_t> rollback_choice() const { return rollback_choice_; }
  /// Like clone_choice(), for Fault::slow_network.
  [[nodiscard]] std::optional<std::uint64_t> slow_network_choice() const { return slow_network_choice_; }
  /// Null if this kind of run allows no changes of membership.
  [[nodiscard]] MembershipOperator* membership_operator() {
    return options_.excluded[std::to_underlying(Fault::change_membership)] ? nullptr : &operator_;
  }

 private:
  void draw_mix();
  void start_ambient(const FaultEvent& event);
  void next(std::uint64_t);
  void on_critical_step(const Server& server);
  void inject_after_critical_step(std::uint64_t host);
  void inject_scheduled(std::uint64_t number);
  void inject(FaultEvent event);
  void inject_at(Server& victim);
  void inject_disk_fault(Server& victim);
  void lower_disk_space(Server& victim);
  void heal_disk(std::uint64_t host);
  void damage_log(Server& victim);
  void restart_if_damaged(std::uint64_t host);
  void scatter_damage();
  void transfer_leadership(Server& victim);
  void change_membership();
  void take_backup(Server& victim);
  void heal(std::uint64_t);
  // Network faults, implemented in network_faults.cc.
  void cut(const Server& victim);
  void reset_links(const Server& victim);
  void swizzle();
  void clog(std::uint64_t host);
  void heal_links(std::uint64_t host);
  void slow_down_links(const Server& victim);
  void speed_up_links(std::uint64_t host);
  void drop_out(const Server& victim);
  // Process faults, implemented in process_faults.cc.
  void crash(Server& server, bool loses_power);
  void crash_all(bool loses_power);
  void pause(Server& server);
  void jump_clock(Server& server);
  void bring_up(std::uint64_t host);
  void stop_gracefully(Server& server);
  void end_stop(std::uint64_t host);
  [[nodiscard]] bool on_stopped(Server& server, const Error& reason);
  void loop_crashes(Server& server);
  void crash_again(std::uint64_t host);
  void lose_directory(Server& server);
  /// True if all other servers know this incarnation, so that they would reject an impostor.
  [[nodiscard]] bool is_known_to_all(const Server& server) const;

  [[nodiscard]] bool is_active() const { return !healed_ && cluster_.now() < until_; }
  [[nodiscard]] bool can_lose(Server& server) const;
  /// Makes `event` the current fault event. end_event() reports it if it had an effect.
  void begin_event(FaultEvent event);
  void end_event();
  /// Records that the current event has an effect, on `victim` or on all servers.
  void count(const Server* victim = nullptr);
  /// Returns the next parameter of the current event, in [low, high]. It comes from the schedule if there is one, and
  /// is drawn at random otherwise.
  std::uint64_t detail(std::uint64_t low, std::uint64_t high);
  /// Like detail(), for the duration of a fault that usually lasts up to this many election timeouts.
  Duration duration(int election_timeouts);
  /// Like detail(), for a second server. Returns `server` if it is the only one.
  [[nodiscard]] const Server& other_than(const Server& server);
  [[nodiscard]] static Duration milliseconds(std::uint64_t count) {
    return std::chrono::milliseconds(static_cast<std::int64_t>(count));
  }
  [[nodiscard]] Random& random_of(Fault fault) {
    if (fault >= Fault::bad_sector) {
      return read_random_;
    }
    return fault >= Fault::slow_link ? path_random_ : random_;
  }
  [[nodiscard]] Duration up_to(Duration max);
  [[nodiscard]] Server& draw_victim(bool prefers_leader);
  template <auto Method>
  void later(Duration delay, const Server& server) {
    cluster_.schedule(delay, Callback<>::to<Method>(this, server.number()));
  }

  Cluster& cluster_;
  const FaultOptions options_;
  Random random_;
  Random path_random_ = Random(random_).split("paths");  ///< so that a run without such faults is not affected by them
  Random read_random_ = Random(random_).split("reads");  ///< likewise
  std::vector<Fault> enabled_;                           ///< the faults to draw from if there is no schedule
  FaultEvent event_;                                     ///< the current event
  bool had_effect_ = false;                              ///< the current event had an effect
  std::size_t next_detail_ = 0;
  Instant until_{};
  bool healed_ = false;
  std::optional<std::uint64_t> clone_choice_;
  std::optional<std::uint64_t> lasting_choice_;
  std::optional<std::uint64_t> rollback_choice_;
  std::optional<std::uint64_t> slow_network_choice_;
  MembershipOperator operator_{cluster_};
  DiskFaults disks_{cluster_};
};

}  // namespace quorate::sim
