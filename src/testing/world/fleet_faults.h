#pragma once
// Injects a random mix of faults into a fleet of simulated servers. Each fault heals automatically. Many are injected
// right after the service under test reports a critical change. Any number of servers may be down at once.
//
// A server's data is damaged only while all other replicas are intact, so that each committed entry has a good copy.
// Owned by the run.

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "testing/world/fleet.h"
#include "testing/world/schedule.h"

namespace quorate::sim {

class FleetFaults {
 public:
  /// The kinds of faults that this class can inject.
  [[nodiscard]] static std::span<const Fault> kinds();

  FleetFaults(Fleet& fleet, Random random, bool may_damage);

  /// Injects faults for `time` from now, and then heals all of them.
  void start(Duration time);
  [[nodiscard]] bool have_ended() const { return fleet_.now() > end_; }
  /// Signals a good moment to inject a fault: the server has just taken a step after which one may well expose a bug.
  void on_change(const Server& server);
  /// Ends the process, and starts a new one after `time`.
  void take_down(Server& server, bool loses_power, Duration time);

 private:
  void start_ambient(Fault fault);
  void next(std::uint64_t);
  void inject_after_change(std::uint64_t server);
  void inject(Fault fault, Server& victim);
  void count(Fault fault, const Server& victim, Duration lasts);
  void bring_up(std::uint64_t server);
  void crash_again(std::uint64_t server);
  void stop_gracefully(Server& server);
  void end_stop(std::uint64_t server);
  void cut(Fault fault, const Server& victim, Duration time);
  void heal_links(std::uint64_t server);
  void heal_disk(std::uint64_t server);
  [[nodiscard]] bool on_stopped(Server& server, const Error& reason);
  [[nodiscard]] bool is_all_intact();
  [[nodiscard]] bool damage(Fault fault, Server& victim);
  void heal(std::uint64_t);
  [[nodiscard]] Duration up_to(Duration max);
  template <auto Method>
  void later(Duration delay, const Server& server) {
    fleet_.schedule(delay, Callback<>::to<Method>(this, server.number()));
  }

  Fleet& fleet_;
  Random random_;
  std::vector<Fault> enabled_;
  Duration interval_{};
  std::uint64_t percent_after_change_ = 0;
  Instant end_;
  std::map<NodeId, ErrorCode> refusals_;  ///< by server, the injected disk error that its current process may have hit
  NodeId damaged_;                        ///< the server that was damaged last; none if no damage has been injected
};

}  // namespace quorate::sim
