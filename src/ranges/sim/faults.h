#pragma once
// The faults of a run of ranges: a mix drawn from the seed. Each heals by itself. Many come a moment after a split or a
// step of a merge or a move. Any number of servers may be down at once.
//
// A server's data is damaged only while all other replicas are intact, so that each committed entry has a good copy.
// Owned by the run.

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "ranges/sim/cluster.h"
#include "testing/sim/faults/schedule.h"

namespace quorate::ranges::simulated {

class Faults {
 public:
  /// The faults that can happen.
  [[nodiscard]] static std::span<const sim::Fault> kinds();

  Faults(Cluster& cluster, sim::Random random, bool damages);

  /// Faults happen for `time` from now. Then all of them end.
  void start(Duration time);
  [[nodiscard]] bool have_ended() const { return cluster_.now() > end_; }

 private:
  void begin_lasting(sim::Fault fault);
  void next(std::uint64_t);
  void on_range_changed(const Server& server);
  void strike_after_change(std::uint64_t server);
  void inject(sim::Fault fault, Server& victim);
  void count(sim::Fault fault, const Server& victim, Duration lasts);
  void take_down(Server& server, bool loses_power, Duration time);
  void bring_up(std::uint64_t server);
  void crash_again(std::uint64_t server);
  void stop_in_order(Server& server);
  void end_stop(std::uint64_t server);
  void cut(sim::Fault fault, const Server& victim, Duration time);
  void heal_links(std::uint64_t server);
  void cure_disk(std::uint64_t server);
  [[nodiscard]] bool on_stopped(Server& server, const Error& why);
  [[nodiscard]] bool is_all_intact();
  [[nodiscard]] bool damage(sim::Fault fault, Server& victim);
  void heal(std::uint64_t);
  [[nodiscard]] Duration up_to(Duration most);
  template <auto Method>
  void later(Duration delay, const Server& server) {
    cluster_.schedule(delay, Callback<>::to<Method>(this, server.number()));
  }

  Cluster& cluster_;
  sim::Random random_;
  std::vector<sim::Fault> enabled_;
  Duration interval_{};
  std::uint64_t percent_after_change_ = 0;
  Instant end_;
  std::map<NodeId, ErrorCode> refusals_;  ///< the error that the disk may have given to the server's present process
  NodeId damaged_;                        ///< none: all damage is repaired
};

}  // namespace quorate::ranges::simulated
