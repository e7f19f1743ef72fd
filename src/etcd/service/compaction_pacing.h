#pragma once
// Removes compacted history in slices between loop iterations. A physical compaction completes once everything is
// removed.
//
// Invariant: a slice is bounded, and a loop iteration passes between two slices.
// Owned by the group's service, on the loop.

#include <optional>
#include <utility>
#include <vector>

#include "env/timer.h"
#include "etcd/service/kv_context.h"

namespace quorate::etcd {

class CompactionPacer {
 public:
  static constexpr std::size_t kSliceRecords = 1000;
  static constexpr Duration kPause = std::chrono::milliseconds(10);

  explicit CompactionPacer(KvContext& context) : context_(context) {}

  /// Schedules a slice. Called whenever there may be background work, such as after a compaction is applied or at
  /// startup.
  void begin() {
    if (!timer_.is_armed() && !context_.is_stopped) {
      timer_.arm(context_.clock.now() + kPause);
    }
  }
  /// Called when a compaction is applied, so there is history to remove.
  void on_applied() {
    began_ = began_.value_or(context_.clock.now());
    begin();
  }
  /// Holds back the response to a physical compaction until all obsolete records are removed. The request no longer has
  /// a deadline.
  void wait(service::Request& request, service::Response response) {
    request.stage = service::Stage::applied;
    context_.requests.forget_deadline(request);
    request.result = std::move(response);
    waiting_.push_back(request.number);
    begin();
  }
  void shut_down() { timer_.cancel(); }

 private:
  void measure(Instant before, bool has_more) {
    if (!began_) {
      // Record no metrics: this slice ran a HashKV, saved the index, or continued a compaction from before a restart.
      return;
    }
    const Instant now = context_.clock.now();
    KvStats& stats = context_.kv_stats;
    stats.index_pauses.add(now - before);
    stats.compaction_pauses.add(now - before);
    if (!has_more) {
      stats.compactions.add(now - *std::exchange(began_, std::nullopt));
      stats.last_compaction_ms = context_.clock.wall().unix_ms;
    }
  }
  void step(std::uint64_t) {
    const Instant before = context_.clock.now();
    const bool has_more = context_.store->compact_step(kSliceRecords);
    measure(before, has_more);
    if (has_more) {
      begin();
      return;
    }
    for (const Ticket number : std::exchange(waiting_, {})) {
      if (service::Request* request = context_.requests.find_waiting(number); request != nullptr) {
        service::Response response = std::move(request->result);
        context_.finish(*request, std::move(response));
      }
    }
  }

  KvContext& context_;
  env::Timer timer_{context_.loop, Callback<>::to<&CompactionPacer::step>(this)};
  std::optional<Instant> began_;  ///< when the compaction in progress was applied
  std::vector<Ticket> waiting_;
};

}  // namespace quorate::etcd
