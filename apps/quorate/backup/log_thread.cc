#include "backup/log_thread.h"

#include <condition_variable>
#include <future>
#include <mutex>

#include "base/utc_text.h"
#include "range/client.h"

namespace quorate::backup_cli {
namespace {

constexpr auto kDiscoveryInterval = std::chrono::minutes(1);

}  // namespace

void log_line(const std::string& text) { std::fprintf(stderr, "%s %s\n", utc_text(now_ms()).c_str(), text.c_str()); }

void LogThread::run(const std::stop_token& stop) {
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable_any pause;
  std::future<void> reported;
  auto discovered = std::chrono::steady_clock::now();
  for (bool is_last = false, was_saved = true; !is_last && !has_ended && !range_cli::is_interrupted();) {
    is_last = stop.stop_requested();
    const auto began = std::chrono::steady_clock::now();
    const Status saved = archiver_.save_log();
    if (std::exchange(was_saved, saved.has_value()) != saved.has_value() || archiver_.has_gap()) {
      log_line(saved ? "the log is being archived again" : "the log is not being archived: " + saved.error().text);
    }
    if (saved && (!reported.valid() || reported.wait_for(Duration()) == std::future_status::ready)) {
      archive::Request report = archiver_.report();
      report.time_ms = is_restorable ? report.time_ms : 0;
      report.max_age_ms = options_.max_age.count();
      reported = std::async(std::launch::async, [this, report] { listeners_.tell_all(report.service, report); });
    }
    if (!saved && began - discovered > kDiscoveryInterval) {  // the members may have been replaced
      members_.add_new_members(options_);
      discovered = began;
    }
    has_ended = archiver_.has_gap();
    pause.wait_until(lock, stop, began + options_.interval, [] { return false; });
  }
}

}  // namespace quorate::backup_cli
