#pragma once
// Reports the state of the process to systemd, for units with Type=notify. The protocol is that of sd_notify(3):
// datagrams to the socket in $NOTIFY_SOCKET. Send errors are ignored, as sd_notify(3) advises.
//
// systemd arms its watchdog at the first WATCHDOG=1, even before READY=1, and it stays armed while the node is reopened
// within the process. So one thread reports for the whole run of the process.
//
// Invariants:
//   1. WATCHDOG=1 is sent only after progress (progress_check.h), so systemd restarts a process that hangs.
//   2. Progress outside the event loop also extends the unit's timeouts for starting and stopping.
//   3. Without $NOTIFY_SOCKET there is no thread, and nothing is sent.
// Owned by serve_main(). Construct and call it on the main thread, which also runs the loop.

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <ctime>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.h"
#include "env/posix/descriptor.h"
#include "env/posix/worker_thread.h"

namespace quorate::server {

class SystemdNotifier {
 public:
  /// `variable` returns the value of an environment variable, or null.
  explicit SystemdNotifier(const std::function<const char*(const char*)>& variable);
  ~SystemdNotifier();
  SystemdNotifier(const SystemdNotifier&) = delete;
  SystemdNotifier& operator=(const SystemdNotifier&) = delete;

  /// False if systemd expects no messages.
  [[nodiscard]] bool is_enabled() const { return socket_.is_open(); }

  /// Reports that the member has begun to serve clients.
  void ready() const { send("READY=1\n"); }
  /// Reports that a graceful stop has begun.
  void stopping() const { send("STOPPING=1\n"); }
  /// Sets what `systemctl status` shows, followed by the bytes that the process has read and written since it last
  /// served. Empty: the member serves.
  void set_activity(std::string activity);

  /// The event loop calls this several times a second. From the first call until leave_loop(), it must keep doing so.
  void note_loop_heartbeat() { ++loop_heartbeats_; }
  void leave_loop() { loop_heartbeats_ = 0; }

 private:
  void send(std::string_view message) const;
  void report_until_destroyed(clockid_t main_thread_clock);

  const std::string socket_name_;
  posix::Descriptor socket_;
  std::optional<Duration> watchdog_timeout_;
  std::atomic<std::uint64_t> loop_heartbeats_ = 0;

  std::mutex mutex_;  ///< for the next two fields
  std::string activity_ = "starting";
  bool is_destroyed_ = false;
  std::condition_variable wake_;
  std::optional<posix::WorkerThread> thread_;
};

}  // namespace quorate::server
