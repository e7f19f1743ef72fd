// Network faults: partitions of every shape, swizzling, and black holes.

#include "testing/sim/faults/fault_injector.h"

namespace quorate::sim {

/// Isolates each node with probability 2/3, each at a different time, and reconnects them in random order.
void FaultInjector::swizzle() {
  count();
  for (std::uint32_t node = 1; node <= cluster_.node_count(); ++node) {
    if (detail(0, 2) == 0) {
      continue;
    }
    const Duration clogged = milliseconds(detail(0, 200));
    const Duration unclogged = milliseconds(detail(200, 500));
    cluster_.queue().schedule(cluster_.now() + clogged, Owner{}, Callback<>::to<&FaultInjector::clog>(this, node));
    cluster_.queue().schedule(cluster_.now() + unclogged, Owner{}, Callback<>::to<&FaultInjector::unclog>(this, node));
  }
}

void FaultInjector::clog(std::uint64_t node) {
  for (std::uint32_t other = 1; !healed_ && other <= cluster_.node_count(); ++other) {
    cluster_.network().block(static_cast<std::uint32_t>(node), other);
    cluster_.network().block(other, static_cast<std::uint32_t>(node));
  }
}

void FaultInjector::unclog(std::uint64_t node) { cluster_.network().heal(static_cast<std::uint32_t>(node)); }

void FaultInjector::cut() {
  Network& network = cluster_.network();
  std::uint32_t victim = event_.node;
  if (!schedule_) {
    const std::uint32_t leader = listener_.current_leader();
    victim = event_.fault == Fault::isolate_leader && leader != 0 ? leader : random_node();
  }
  count(victim);
  for (std::uint32_t other = 1; other <= cluster_.node_count(); ++other) {
    if (other == victim) {
      continue;
    }
    switch (event_.fault) {
      case Fault::one_way_partition:
        detail(1, 2) == 1 ? network.block(victim, other) : network.block(other, victim);
        break;
      case Fault::partial_partition:
        if (detail(1, 2) == 1) {
          network.block(victim, other);
          network.block(other, victim);
        }
        break;
      default: network.block(victim, other); network.block(other, victim);
    }
  }
  cluster_.queue().schedule(cluster_.now() + milliseconds(detail(30, 600)), Owner{},
                            Callback<>::to<&FaultInjector::heal_network>(this));
}

/// Drops all data between `node` and some of the other nodes. Their connections stay open, and new ones are accepted.
void FaultInjector::blackhole(std::uint32_t node) {
  count(node);
  for (std::uint32_t other = 1; other <= cluster_.node_count(); ++other) {
    if (other != node && detail(0, 2) != 0) {
      cluster_.network().blackhole(node, other);
      cluster_.network().blackhole(other, node);
    }
  }
  cluster_.queue().schedule(cluster_.now() + milliseconds(detail(30, 300)), Owner{},
                            Callback<>::to<&FaultInjector::heal_network>(this));
}

void FaultInjector::heal_network(std::uint64_t) { cluster_.network().heal_all(); }

}  // namespace quorate::sim
