#pragma once
// Stops a node without failing its clients' requests.
//
// First, clients get GOAWAY and leadership is transferred, while in-flight requests complete. Then the connections are
// closed and the loop stops. shutdown_timeouts.h has the limits. Owned by the daemon, on the loop.

#include <cstdint>
#include <span>

#include "env/posix/loop.h"
#include "node/node.h"
#include "server/hosted_service.h"
#include "server/process/systemd_notifier.h"

namespace quorate::server {

class GracefulStop {
 public:
  /// This object and its arguments must stay until the loop has stopped.
  GracefulStop(posix::EventLoop& loop, node::Node& node, std::span<ServiceFrontend* const> frontends,
               SystemdNotifier& systemd)
      : loop_(loop), node_(node), frontends_(frontends), systemd_(systemd) {}
  GracefulStop(const GracefulStop&) = delete;
  GracefulStop& operator=(const GracefulStop&) = delete;

  /// Call it once.
  void begin();

 private:
  void end_when_drained(std::uint64_t);
  void leave_loop(std::uint64_t) { loop_.stop(); }

  posix::EventLoop& loop_;
  node::Node& node_;
  const std::span<ServiceFrontend* const> frontends_;
  SystemdNotifier& systemd_;
  Instant stop_began_{};
  /// A former leader that is stopping keeps running until this time.
  Instant lingers_until_{};
};

}  // namespace quorate::server
