#pragma once
// Runs an backup::LogJob on its own thread. So neither a snapshot nor an outage of another service delays it.

#include <atomic>
#include <functional>
#include <mutex>
#include <thread>

#include "backup/member_client.h"
#include "backup/run/environment.h"

namespace quorate::backup_cli {

class LogThread final : public backup::RunningLog {
 public:
  /// `latest` returns the members of the latest discovery, on any thread.
  LogThread(std::function<MemberClient()> latest, backup::ObjectStore& store, const backup::Part& part,
            backup::LogPoint after, backup::UploadPace& idle_uploads, const Options& options)
      : latest_(std::move(latest)),
        interval_(options.interval),
        job_(members_, store, part, after, idle_uploads, options.max_age) {}

  void set_restorable() override { is_restorable_ = true; }
  void set_paused(bool is_paused) override { is_paused_ = is_paused; }
  [[nodiscard]] backup::LogState state() const override {
    const std::scoped_lock lock(mutex_);
    return state_;
  }

 private:
  void run(const std::stop_token& stop);

  const std::function<MemberClient()> latest_;
  const Duration interval_;
  MemberClient members_ = latest_();
  MemberClient listeners_ = latest_();  ///< for reports, which wait for hung members on yet another thread
  backup::LogJob job_;
  std::atomic<bool> is_restorable_ = false;
  std::atomic<bool> is_paused_ = false;
  mutable std::mutex mutex_;  ///< guards `state_`
  backup::LogState state_;
  std::jthread thread_{std::bind_front(&LogThread::run, this)};
};

}  // namespace quorate::backup_cli
