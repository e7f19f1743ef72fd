// Network faults: partitions of every shape, swizzling, and black holes.

#include "testing/sim/faults/fault_injector.h"

namespace quorate::sim {

/// Isolates each server with probability 2/3, each at a different time, and reconnects them in random order.
void FaultInjector::swizzle() {
  count();
  for (const Server* server : cluster_.servers()) {
    if (detail(0, 2) != 0) {
      later<&FaultInjector::clog>(milliseconds(detail(0, 200)), *server);
      later<&FaultInjector::heal_links>(milliseconds(detail(200, 500)), *server);
    }
  }
}

void FaultInjector::clog(std::uint64_t host) {
  for (std::uint32_t other = 1; !healed_ && other <= cluster_.host_count(); ++other) {
    cluster_.network().block(static_cast<std::uint32_t>(host), other);
    cluster_.network().block(other, static_cast<std::uint32_t>(host));
  }
}

void FaultInjector::cut(const Server& victim) {
  count(&victim);
  later<&FaultInjector::heal_links>(duration(event_.fault == Fault::black_hole ? 3 : 5), victim);
  Network& network = cluster_.network();
  const std::uint32_t own = victim.number();
  for (const Server* server : cluster_.servers([&](const Server& one) { return &one != &victim; })) {
    const std::uint32_t other = server->number();
    if (event_.fault == Fault::one_way_partition) {
      detail(1, 2) == 1 ? network.block(own, other) : network.block(other, own);
    } else if (event_.fault == Fault::black_hole) {
      if (detail(1, 3) < 3) {
        network.blackhole(own, other);
        network.blackhole(other, own);
      }
    } else if (event_.fault != Fault::partial_partition || detail(1, 2) == 1) {
      network.block(own, other);
      network.block(other, own);
    }
  }
}

void FaultInjector::reset_links(const Server& victim) {
  count(&victim);
  cluster_.network().reset_streams(victim.number(), other_than(victim).number());
}

void FaultInjector::heal_links(std::uint64_t host) {
  if (!healed_) {  // it must not repair a lasting fault
    cluster_.network().heal(static_cast<std::uint32_t>(host));
  }
}

}  // namespace quorate::sim
