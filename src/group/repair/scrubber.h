#pragma once
// Periodically rereads the node's log and records to detect damage. So a damaged disk is noticed while other nodes
// still have the lost data, not only when the data is needed (docs/internals/design/recovery.md#damaged-logs).
//
// Invariants:
// 1. One pass at a time, the log before the records. The interval to the next pass begins when the last one ends.
// 2. An unreadable block is damage. A read that fails for another reason ends the pass, which then is not clean.
// Owned by the host, on its loop.

#include "base/callback.h"
#include "base/result.h"
#include "base/time.h"
#include "base/trace.h"
#include "env/clock.h"
#include "env/loop.h"
#include "env/record_store.h"
#include "env/timer.h"
#include "wal/log.h"

namespace quorate::group {

class Scrubber {
 public:
  struct Damage {
    Error reason;
    bool in_records = false;  ///< false: the damage is in the log
  };

  /// An `interval` of 0 disables scrubbing. `damaged` is called at most once, when damage is found.
  Scrubber(Duration interval, env::Clock& clock, env::Loop& loop, wal::Log& log, env::RecordStore& records,
           TraceSink& traces, Callback<const Damage&> damaged)
      : interval_(interval),
        clock_(clock),
        log_(log),
        records_(records),
        traces_(traces),
        damaged_(damaged),
        timer_(loop, Callback<>::to<&Scrubber::begin>(this)) {}

  void start();
  void stop();

 private:
  void begin(std::uint64_t);
  void on_log_read(std::uint64_t, Status status);
  void on_records_read(std::uint64_t, Status status);
  /// Handles the result of a read. Returns false if the pass must end.
  [[nodiscard]] bool check_result(const Status& status, bool in_records);

  const Duration interval_;
  env::Clock& clock_;
  wal::Log& log_;
  env::RecordStore& records_;
  TraceSink& traces_;
  const Callback<const Damage&> damaged_;
  env::Timer timer_;
  bool stopped_ = false;
};

}  // namespace quorate::group
