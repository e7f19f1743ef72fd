// Network faults: partitions of every shape, swizzling, black holes, slow links and dropouts.

#include "simulator/sim/faults/fault_injector.h"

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

/// The clients write little, so the rates are very low.
void FaultInjector::slow_down_links(const Server& victim) {
  count(&victim);
  later<&FaultInjector::speed_up_links>(duration(8), victim);
  const Duration timeout = cluster_.election_timeout();
  const PathShape shape{.bytes_per_second = 1000 * detail(20, 500),
                        .delay = timeout * static_cast<int>(detail(0, 10)) / 100,
                        .router_queue = timeout / 10,
                        .kernel_bytes = std::size_t{1} << detail(8, 16),
                        .stall_per_mille = detail(0, 50),
                        .has_wrong_mtu = detail(0, 7) == 7};
  for (std::uint32_t other = 1; other <= cluster_.host_count(); ++other) {
    cluster_.network().shape(victim.number(), other, shape);
    cluster_.network().shape(other, victim.number(), shape);
  }
}

void FaultInjector::speed_up_links(std::uint64_t host) {
  for (std::uint32_t other = 1; !healed_ && other <= cluster_.host_count(); ++other) {
    cluster_.network().shape(static_cast<std::uint32_t>(host), other, {});
    cluster_.network().shape(other, static_cast<std::uint32_t>(host), {});
  }
}

void FaultInjector::drop_out(const Server& victim) {
  count(&victim);
  const Duration time = duration(3);
  for (const Server* other : cluster_.servers([&](const Server& one) { return &one != &victim; })) {
    if (detail(1, 4) < 4) {
      cluster_.network().drop_out(victim.number(), other->number(), time);
    }
  }
}

void FaultInjector::heal_links(std::uint64_t host) {
  if (!healed_) {  // it must not repair a lasting fault
    cluster_.network().heal(static_cast<std::uint32_t>(host));
  }
}

}  // namespace quorate::sim
