// Process faults: crashes, graceful restarts, pauses, clock jumps, and lost data directories.

#include <algorithm>
#include <utility>

#include "simulator/sim/faults/fault_injector.h"

namespace quorate::sim {

void FaultInjector::take_down(Server& server, bool loses_power, Duration time) {
  ++(loses_power ? cluster_.result().power_losses : cluster_.result().crashes);
  cluster_.end(server, loses_power);
  later<&FaultInjector::bring_up>(healed_ ? time : std::min(time, until_ - cluster_.now()), server);
}

void FaultInjector::crash(Server& server, bool loses_power) {
  if (can_lose(server)) {
    count(&server);
    take_down(server, loses_power, duration(3));
  }
}

void FaultInjector::crash_all(bool loses_power) {
  count();
  for (Server* server : cluster_.servers(&Server::is_running)) {
    take_down(*server, loses_power, milliseconds(detail(1, options_.keeps_majority ? 300 : 100)));
  }
}

void FaultInjector::pause(Server& server) {
  count(&server);
  server.paused_until = std::max(server.paused_until, std::min(cluster_.now() + duration(4), until_));
}

void FaultInjector::jump_clock(Server& server) {
  count(&server);
  const std::uint64_t max = options_.max_clock_jump_ms;
  cluster_.set_clock(server, static_cast<std::int64_t>(detail(0, 2 * max) - max));
}

void FaultInjector::bring_up(std::uint64_t host) {
  Server& server = cluster_.server(host);
  if (server.is_running() || server.is_gone) {
    return;
  }
  if (disks_.has_damaged_log(server) && !disks_.start_damaged(server)) {
    cluster_.log_event("the operator puts the damaged bytes of " + server.name() + " back");
    server.disk().undo_corruption();
  }
  cluster_.start(server);
  disks_.on_started(server);
}

void FaultInjector::stop_gracefully(Server& server) {
  if (!can_lose(server) || !server.is_member()) {
    return;
  }
  if (cluster_.is_paused(server) || server.node().is_stopping()) {
    return;
  }
  count(&server);
  const Duration grace = milliseconds(detail(0, 50));
  server.begin_graceful_stop();
  cluster_.queue().schedule(cluster_.now() + grace, server.process(),
                            Callback<>::to<&FaultInjector::end_stop>(this, server.number()));
}

void FaultInjector::end_stop(std::uint64_t host) {
  Server& server = cluster_.server(host);
  if (server.is_member()) {
    server.shut_down();
  }
  take_down(server, false, cluster_.election_timeout() / 2);
}

/// Returns true if a disk fault explains why the server has stopped itself. It is then restarted.
bool FaultInjector::on_stopped(Server& server, const Error& reason) {
  if (!disks_.explains_error(server, reason.code)) {
    return false;
  }
  // End the process in a later event, because it is still inside the call that reports its stop.
  cluster_.queue().schedule(cluster_.now(), server.process(),
                            Callback<>::to<&FaultInjector::end_stop>(this, server.number()));
  return true;
}

/// Crashes and restarts the server several times. Each process runs for a few milliseconds, so crashes also interrupt
/// recovery.
void FaultInjector::loop_crashes(Server& server) {
  if (!can_lose(server)) {
    return;
  }
  count(&server);
  Duration at{};
  for (std::uint64_t left = detail(2, 6); left > 0; --left) {
    later<&FaultInjector::crash_again>(at, server);
    at += std::chrono::microseconds(static_cast<std::int64_t>(detail(100, 20'000)));
  }
}

void FaultInjector::crash_again(std::uint64_t host) {
  if (Server& server = cluster_.server(host); is_active() && server.is_running()) {
    take_down(server, false, Duration());
  }
}

// ---- impostors ------------------------------------------------------------------------------------------

void FaultInjector::lose_directory(Server& server) {
  if (!can_lose(server) || !is_known_to_all(server)) {
    return;
  }
  count(&server);
  NodeDirectory empty = server.new_directory();
  empty.incarnation = Incarnation(detail(0, 100));  // as if the directory had seen many starts
  take_down(server, false, duration(4));
  server.begin_impostor(std::move(empty));
}

bool FaultInjector::is_known_to_all(const Server& server) const {
  return std::ranges::all_of(cluster_.servers(),
                             [&](const Server* other) { return other == &server || other->is_linked_to(server); });
}

}  // namespace quorate::sim
