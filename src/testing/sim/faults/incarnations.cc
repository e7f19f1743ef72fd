// Process faults: single and repeated crashes, lost data directories, and restored old copies.

#include <algorithm>
#include <utility>

#include "testing/sim/faults/fault_injector.h"

namespace quorate::sim {
namespace {

/// A node that stopped itself is restarted after this time.
constexpr Duration kRestartDelay = std::chrono::milliseconds(50);

}  // namespace

void FaultInjector::take_down(std::uint32_t index, bool power) {
  Node& node = cluster_.node(index);
  if (!node.is_alive()) {
    return;
  }
  power ? node.lose_power() : node.crash();
  listener_.on_process_ended(index);
  cluster_.queue().schedule(cluster_.now() + milliseconds(detail(5, 300)), Owner{},
                            Callback<>::to<&FaultInjector::bring_up>(this, index));
}

void FaultInjector::bring_up(std::uint64_t index) {
  const auto number = static_cast<std::uint32_t>(index);
  Node& node = cluster_.node(number);
  if (node.is_alive()) {
    return;
  }
  node.end_impostor();
  disks_.heal(number);
  Status started = node.start();
  if (!started && started.error().code == ErrorCode::corrupt && disks_.restore_log(number)) {
    started = node.start();
  }
  if (!started) {
    listener_.on_start_failed(number, started.error());
  } else if (disks_.lost_without_fault(number)) {
    listener_.on_start_failed(
        number, Error{ErrorCode::corrupt, "data that was durable is lost, although no fault caused this"});
  }
  disks_.on_started(number);
}

void FaultInjector::take_down_stopped(std::uint64_t node) {
  const auto index = static_cast<std::uint32_t>(node);
  if (cluster_.node(index).is_alive()) {
    cluster_.node(index).crash();
    listener_.on_process_ended(index);
    cluster_.queue().schedule(cluster_.now() + kRestartDelay, Owner{},
                              Callback<>::to<&FaultInjector::bring_up>(this, node));
  }
}

void FaultInjector::lose_directory(std::uint32_t node) {
  count(node);
  NodeDirectory empty = cluster_.node(node).new_directory();
  empty.incarnation = Incarnation(detail(0, 100));  // as if the directory had seen many starts
  begin_impostor(node, std::move(empty), milliseconds(detail(20, 500)));
}

/// Copies the node's data directory, and schedules an impostor to run on the copy later. The node is briefly down while
/// the copy is taken.
void FaultInjector::copy_directory(std::uint32_t node) {
  count(node);
  take_down(node, false);
  const Duration age = milliseconds(detail(300, 1200));
  copies_.insert_or_assign(node, Copy{cluster_.node(node).copy_directory(), milliseconds(detail(20, 500))});
  cluster_.queue().schedule(cluster_.now() + age, Owner{}, Callback<>::to<&FaultInjector::put_back_copy>(this, node));
}

/// Restarts the node on the old copy of its directory. Does nothing if the other nodes could not detect the copy, or
/// could not continue without the node.
void FaultInjector::put_back_copy(std::uint64_t number) {
  const auto node = static_cast<std::uint32_t>(number);
  auto copy = copies_.extract(node);
  disks_.update_repair_state();
  const bool can_lose_one = disks_.healthy_count() > cluster_.node_count() / 2 + 1;
  if (!healed_ && !copy.empty() && can_lose_one && is_known_to_all(node)) {
    begin_impostor(node, std::move(copy.mapped().directory), copy.mapped().until_noticed);
  }
}

bool FaultInjector::is_known_to_all(std::uint32_t node) {
  for (std::uint32_t other = 1; other <= cluster_.node_count(); ++other) {
    if (!cluster_.node(other).is_alive()) {
      return false;
    }
    const std::vector<peer::LinkStatus> links = cluster_.node(other).host().links();
    const peer::ProcessInstance& incarnation = cluster_.node(node).last_instance();
    const bool has_known_incarnation =
        other == node || std::ranges::any_of(links, [&incarnation](const peer::LinkStatus& link) {
          return link.up && link.instance == incarnation;
        });
    if (!has_known_incarnation) {
      return false;
    }
  }
  return true;
}

void FaultInjector::begin_impostor(std::uint32_t node, NodeDirectory directory, Duration until_noticed) {
  cluster_.node(node).crash();
  listener_.on_process_ended(node);
  cluster_.node(node).begin_impostor(std::move(directory));
  cluster_.queue().schedule(cluster_.now() + until_noticed, Owner{},
                            Callback<>::to<&FaultInjector::bring_up>(this, node));
}

/// Crashes and restarts the node several times. Each incarnation runs for a few milliseconds, so crashes also interrupt
/// recovery.
void FaultInjector::loop_crashes(std::uint32_t node) {
  count(node);
  Duration at{};
  for (std::uint64_t left = detail(2, 6); left > 0; --left) {
    cluster_.queue().schedule(cluster_.now() + at, Owner{}, Callback<>::to<&FaultInjector::crash_again>(this, node));
    at += std::chrono::microseconds(static_cast<std::int64_t>(detail(100, 20'000)));
  }
  cluster_.queue().schedule(cluster_.now() + at, Owner{}, Callback<>::to<&FaultInjector::bring_up>(this, node));
}

void FaultInjector::crash_again(std::uint64_t node) {
  const auto index = static_cast<std::uint32_t>(node);
  if (healed_) {
    return;
  }
  if (cluster_.node(index).is_alive()) {
    cluster_.node(index).crash();
    listener_.on_process_ended(index);
  }
  bring_up(node);
}

}  // namespace quorate::sim
