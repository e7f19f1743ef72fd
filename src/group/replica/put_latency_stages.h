#pragma once
// Measures how long each stage of a put takes on this replica. It sums samples, for `quorate bench put --stages` and
// /metrics.
//
// Only one batch of proposals and one write of the log are measured at a time. So the cost is a few clock reads per
// loop iteration, under load too. Clocks of different nodes are never compared: each follower counts its own syncs.
// Invariant: a stage is counted only when it has ended; a leader that steps down drops its unfinished sample.
// Owned by the replica's runtime, on the node's loop.

#include <array>
#include <cstdint>
#include <string_view>

#include "base/histogram.h"
#include "base/ids.h"
#include "base/time.h"
#include "env/clock.h"
#include "group/replica/slow_stage_history.h"

namespace quorate::group {

class PutLatencyStages {
 public:
  enum class Stage : std::uint8_t {
    receive,      ///< on the leader: from the proposal until it is appended, at the end of the loop iteration
    sync,         ///< on any node: from passing a write to the log until it is durable
    replication,  ///< on the leader: from append to commit
    apply,        ///< on the leader: from commit until the state machine has applied the entry
  };
  static constexpr std::array<std::string_view, 4> kNames = {"receive", "sync", "replication", "execution"};

  struct Sum {
    std::uint64_t count = 0;
    Duration total{};
  };

  /// If `is_on` is false, nothing is measured.
  explicit PutLatencyStages(const env::Clock& clock, bool is_on = true) : clock_(clock), is_on_(is_on) {}

  void on_proposed();
  void on_appended(LogIndex index);
  /// Called after the core has received this loop iteration's proposals. Any that were not appended have been refused.
  void on_iteration_end();
  void on_write(WriteSeq write_seq);
  void on_durable(WriteSeq write_seq);
  void on_commit(LogIndex up_to);
  void on_applied(LogIndex up_to);
  void on_leadership_lost() { phase_ = Phase::idle; }

  [[nodiscard]] const std::array<Sum, kNames.size()>& sums() const { return sums_; }
  /// A histogram of the `replication` stage (append to commit), in nanoseconds.
  [[nodiscard]] const Histogram& commit_times() const { return commit_times_; }
  /// The time spent in each stage between `from` and `to`, including a stage that has not ended yet. Stages that were
  /// shorter than SlowStageHistory::kMin are not counted.
  [[nodiscard]] SlowStageHistory::Times during(Instant from, Instant to) const;

 private:
  enum class Phase : std::uint8_t { idle, proposed, appended, committed };
  /// Counts the stage that began at `since`, and sets `since` to now. Returns how long it took.
  Duration count(Stage stage, Instant& since);

  const env::Clock& clock_;
  bool is_on_;
  Phase phase_ = Phase::idle;
  LogIndex index_;  ///< index of the batch's first entry, once it is appended
  Instant since_;   ///< when the current stage began
  WriteSeq write_;  ///< the log write being measured; none if there is none
  Instant write_began_;
  std::array<Sum, kNames.size()> sums_;
  Histogram commit_times_{kFineLatencyBounds};
  SlowStageHistory slow_stages_;
};

}  // namespace quorate::group
