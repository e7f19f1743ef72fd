#pragma once
// The surroundings of simulated machines that run whole nodes: virtual time, their network, their pauses, and the
// result of the run. A subclass has the machines, numbered from 1.
//
// Events of a paused machine wait. Events of an ended process are skipped. The first violation ends the run.
// Owned by the run.

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/hash.h"
#include "base/trace.h"
#include "testing/world/event_queue.h"
#include "testing/world/network.h"
#include "testing/world/random.h"
#include "testing/world/run_result.h"

namespace quorate::sim {

class DataCenter : public TraceSink {
 public:
  using Print = std::function<void(std::string_view line)>;

  /// Records faults, trace points and the first violation in `result`, which must outlive this. `print` may be empty.
  DataCenter(Duration election_timeout, Print print, Random random, RunResult& result, std::uint32_t hosts);

  /// Carries out events until `done` holds, a violation is found or `time` has passed. True if `done` holds.
  bool run_until(Duration time, const std::function<bool()>& done);
  void run_for(Duration time) {
    run_until(time, [] { return false; });
  }
  void schedule(Duration delay, Callback<> action) { queue_.schedule(now() + delay, Owner{}, action); }
  void pause(std::uint32_t host, Duration time) { paused_until_[host] = now() + time; }
  [[nodiscard]] bool is_paused(std::uint32_t host) const { return paused_until_[host] > now(); }

  /// True if log_event() prints.
  [[nodiscard]] bool is_verbose() const { return print_ != nullptr; }
  void log_event(const std::string& what) const;
  /// The text before the first colon names the check.
  void fail(const std::string& violation);
  [[nodiscard]] bool has_failed() const { return !result_.violation.empty(); }
  void trace(const TraceEvent& event) override { ++result_.trace_points[event.name]; }

  [[nodiscard]] Instant now() const { return queue_.now(); }
  [[nodiscard]] Duration election_timeout() const { return election_timeout_; }
  [[nodiscard]] RunResult& result() { return result_; }
  [[nodiscard]] EventQueue& queue() { return queue_; }
  [[nodiscard]] Network& network() { return network_; }
  /// Writes the number and the hash of all events into the result.
  void record_event_totals();

 protected:
  /// True if this incarnation of the machine's process still runs.
  [[nodiscard]] virtual bool runs(Owner process) = 0;

  Random random_;
  RunResult& result_;
  EventQueue queue_;
  Network network_;

 private:
  void handle_event(const Event& event);

  const Duration election_timeout_;
  const Print print_;
  std::vector<Instant> paused_until_;  ///< by machine
  std::uint64_t events_at_once_ = 0;   ///< since virtual time last moved
  Hasher hasher_;
};

}  // namespace quorate::sim
