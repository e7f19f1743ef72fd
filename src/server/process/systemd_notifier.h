#pragma once
// Reports the state of the process to systemd, for units with Type=notify: READY=1, STOPPING=1, and WATCHDOG=1 twice in
// each interval of WatchdogSec=. The protocol is that of sd_notify(3): datagrams to the socket in $NOTIFY_SOCKET.
//
// Watchdog messages are sent from the event loop, so systemd restarts a process whose loop hangs. Nothing is sent
// without $NOTIFY_SOCKET. Send errors are ignored, as sd_notify(3) advises. Owned by the node; runs on the loop.

#include <functional>
#include <string>
#include <string_view>

#include "env/clock.h"
#include "env/loop.h"
#include "env/posix/files.h"
#include "env/timer.h"

namespace quorate::server {

class SystemdNotifier {
 public:
  /// `variable` returns the value of an environment variable, or null.
  SystemdNotifier(const std::function<const char*(const char*)>& variable, env::Loop& loop, const env::Clock& clock);

  /// Reports that the member is serving clients. Called once.
  void ready() const { send("READY=1\n"); }
  /// Reports that a graceful stop has begun.
  void stopping() const { send("STOPPING=1\n"); }

 private:
  void send(std::string_view message) const;
  void feed_watchdog(std::uint64_t);

  const env::Clock& clock_;
  std::string socket_name_;  ///< empty: systemd expects no messages
  posix::Descriptor socket_;
  Duration watchdog_interval_{};
  env::Timer watchdog_;
};

}  // namespace quorate::server
