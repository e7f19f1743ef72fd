#include "backup/log_thread.h"

#include <condition_variable>
#include <future>

#include "terminal/interruption.h"

namespace quorate::backup_cli {

void LogThread::run(const std::stop_token& stop) {
  std::condition_variable_any pause;
  std::future<void> reported;
  while (!job_.state().has_gap && !is_interrupted()) {
    members_.add_members_of(latest_());
    if (stop.stop_requested()) {
      job_.last_round();
      return;
    }
    const auto began = std::chrono::steady_clock::now();
    const std::optional<backup::Request> report = is_paused_ ? std::nullopt : job_.round(is_restorable_);
    const bool is_reporting = reported.valid() && reported.wait_for(Duration()) != std::future_status::ready;
    if (report && !is_reporting) {
      listeners_.add_members_of(members_);
      reported = std::async(std::launch::async, [this, report] { listeners_.tell_all(report->service, *report); });
    }
    std::unique_lock lock(mutex_);
    state_ = job_.state();
    pause.wait_until(lock, stop, began + interval_, [] { return false; });
  }
}

}  // namespace quorate::backup_cli
