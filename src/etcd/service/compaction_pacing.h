#pragma once
// Removes compacted history in slices between loop iterations. The pauses follow env/pacing.h. A physical
// compaction completes once everything is removed.
//
// Invariant: a slice is bounded, and a loop iteration passes between two slices.
// Owned by the group's service, on the loop.

#include <algorithm>
#include <deque>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "env/pacing.h"
#include "env/timer.h"
#include "etcd/service/kv_context.h"

namespace quorate::etcd {

class CompactionPacer {
 public:
  static constexpr std::size_t kSliceRecords = 1000;
  static constexpr Duration kFirstPause = std::chrono::milliseconds(10);
  /// A slice may only find that it must wait for the disk.
  static constexpr Duration kMinPause = std::chrono::milliseconds(2);
  /// A slow reader or frequent compactions can keep the work from ending.
  static constexpr Duration kMaxWait = std::chrono::seconds(2);

  explicit CompactionPacer(KvContext& context) : context_(context) {}

  /// Schedules a slice. Called whenever there may be background work, such as after a compaction is applied or at
  /// startup.
  void begin() { schedule(kFirstPause); }
  /// Like begin(), but for work that a client waits for. It gets a higher floor until nothing is left.
  void hurry() {
    urgency_ = std::max(urgency_, env::kAwaited);
    begin();
  }
  /// Called when a compaction is applied, so there is history to remove.
  void on_applied() {
    const bool is_behind = began_.has_value();  // the previous compaction has not ended
    began_ = began_.value_or(context_.clock.now());
    is_behind ? hurry() : begin();
  }
  /// Holds back the response to a physical compaction until all obsolete records are removed. The request no longer has
  /// a deadline.
  void wait(service::Request& request, service::Response response) {
    request.stage = service::Stage::applied;
    context_.requests.forget_deadline(request);
    request.result = std::move(response);
    waiting_.push_back(request.number);
    hurry();
  }
  /// Calls `then` in a later loop iteration, once all obsolete records are removed, or after kMaxWait.
  void after_removal(std::function<void()> then) {
    callbacks_.push_back({context_.clock.now() + kMaxWait, std::move(then)});
    hurry();
  }
  void shut_down() { timer_.cancel(); }

 private:
  void schedule(Duration pause) {
    if (!timer_.is_armed() && !context_.is_stopped) {
      timer_.arm(context_.clock.now() + pause);
    }
  }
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
    while (!callbacks_.empty() && (!has_more || callbacks_.front().first <= before)) {
      const std::function<void()> then = std::move(callbacks_.front().second);
      callbacks_.pop_front();
      then();
    }
    if (has_more) {
      const Duration took = context_.clock.now() - before;
      const env::Headroom headroom = context_.replica->headroom();
      // The index shrinks before its records are erased, and a restart would load those again. So a compaction that has
      // freed scarce memory ends before new keys can fill it.
      urgency_ = headroom.lacks_space ? 1 : urgency_;
      const double urgency = std::max(urgency_, context_.store->index_urgency());
      const double share = env::share_of(env::BackgroundWork::history_compaction, headroom, urgency);
      schedule(std::max(kMinPause, env::pause_after(took, share)));
      return;
    }
    urgency_ = 0;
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
  double urgency_ = 0;
  std::vector<Ticket> waiting_;
  std::deque<std::pair<Instant, std::function<void()>>> callbacks_;  ///< with their deadlines
};

}  // namespace quorate::etcd
