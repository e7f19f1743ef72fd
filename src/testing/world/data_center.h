#pragma once
// The environment of simulated hosts that run whole nodes: virtual time, the network, pauses, and the result of the
// run. A subclass owns the hosts, which are numbered from 1.
//
// Events of a paused host are deferred. Events of a dead process are skipped. The first violation ends the run.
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

  /// Runs events until `done` holds, a violation is found or `time` has passed. True if `done` holds.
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
  /// Records a violation. The text before its first colon names the checker.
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
  /// True if this incarnation of the host's process is still running.
  [[nodiscard]] virtual bool runs(Owner process) = 0;

  Random random_;
  RunResult& result_;
  EventQueue queue_;
  Network network_;

 private:
  void handle_event(const Event& event);

  const Duration election_timeout_;
  const Print print_;
  std::vector<Instant> paused_until_;  ///< indexed by host
  std::uint64_t events_at_once_ = 0;   ///< events since virtual time last advanced
  Hasher hasher_;
};

}  // namespace quorate::sim
