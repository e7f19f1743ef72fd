#include "server/graceful_stop.h"

#include <algorithm>
#include <chrono>

#include "server/shutdown_timeouts.h"

namespace quorate::server {
namespace {

constexpr Duration kStopStep = std::chrono::milliseconds(10);  // polling interval during a graceful stop
// A stopping node stays this long after it has led, to reject the writes that followers have already forwarded to it.
// With Multi-Paxos, they cannot resend a write without that rejection.
constexpr Duration kLeaderLinger = std::chrono::milliseconds(500);

}  // namespace

void GracefulStop::begin() {
  stop_began_ = loop_.now();
  for (ServiceFrontend* front : frontends_) {
    front->begin_graceful_stop();
  }
  node_.begin_graceful_stop();
  end_when_drained(0);
}

/// Shuts the node down once leadership is transferred, requests are done and clients have disconnected, or on timeout.
/// It waits for the clients because requests that they sent before reading GOAWAY may still arrive.
void GracefulStop::end_when_drained(std::uint64_t) {
  systemd_.note_loop_heartbeat();
  const Duration passed = loop_.now() - stop_began_;
  const bool has_clients = std::ranges::any_of(frontends_, &ServiceFrontend::has_clients);
  if (node_.leads_others()) {
    lingers_until_ = loop_.now() + kLeaderLinger;
  }
  const bool lingers = loop_.now() < lingers_until_ && passed < kTransferTimeout;
  const bool awaits_requests = node_.has_pending_requests() && passed < kDrainTimeout;
  const bool awaits_clients = has_clients && passed < kCloseTimeout;
  if (lingers || awaits_requests || awaits_clients) {
    (void)loop_.arm(loop_.now() + kStopStep, Callback<>::to<&GracefulStop::end_when_drained>(this));
    return;
  }
  node_.shut_down();
  (void)loop_.arm(loop_.now() + (has_clients ? kFlushTime : Duration()),
                  Callback<>::to<&GracefulStop::leave_loop>(this));
}

}  // namespace quorate::server
