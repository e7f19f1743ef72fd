#pragma once
// Measures the load of a node and the CPU that it leaves free, for the rule in env/pacing.h.
//
// Invariants:
// 1. The headroom falls at once and rises gradually, so background work gives way to a burst of requests.
// 2. It has no timer, and does not read the CPU times of a node without clients.
// Owned by the host, on the node's loop.

#include <cstddef>
#include <cstdint>
#include <optional>

#include "env/clock.h"
#include "env/loop.h"
#include "env/pacing.h"
#include "env/record_store.h"

namespace quorate::group {

class HeadroomMeter {
 public:
  /// The facts that only the host has.
  struct Situation {
    std::size_t rank = 0;     ///< among `members`, by id
    std::size_t members = 1;  ///< this node, and those to which it has a link
    bool lacks_space = false;
  };

  /// `records` gets each new measurement. All arguments outlive this object.
  HeadroomMeter(const env::Clock& clock, const env::Loop& loop, env::RecordStore& records)
      : clock_(clock), loop_(loop), records_(records), period_began_(clock.now()) {}

  /// Counts a read, or a command that adds `written_bytes` to the log.
  void note_request(std::size_t written_bytes = 0);
  /// Call it periodically, so that the record store also learns that the clients have gone.
  void tick(Situation situation);

  [[nodiscard]] const env::Headroom& headroom();
  /// As of the last headroom().
  [[nodiscard]] double written_bytes_per_second() const { return written_bytes_per_second_; }

 private:
  void measure();
  void measure_cpu(double seconds);

  const env::Clock& clock_;
  const env::Loop& loop_;
  env::RecordStore& records_;
  Situation situation_;

  Instant period_began_;
  std::optional<env::CpuTimes> cpu_times_;  ///< when the period began
  std::uint64_t requests_ = 0;              ///< in this period
  std::uint64_t written_bytes_ = 0;         ///< in this period

  env::Headroom headroom_;
  double written_bytes_per_second_ = 0;
};

}  // namespace quorate::group
