#include "simulator/play/adversary.h"

#include <optional>

#include "simulator/play/member_changes.h"

namespace quorate::play {

std::set<std::uint64_t> held_packets(const scenarios::Cluster& cluster) {
  const consensus::CoreFactory& cores = cluster.protocol().cores;
  const NodeId leader = leader_of(cluster);
  std::set<std::uint64_t> held;
  Term highest;
  for (const scenarios::Packet& packet : cluster.network) {
    if (cores.keeps_log()) {
      if (packet.from == leader) {
        held.insert(packet.id);
      }
      continue;
    }
    const std::optional<consensus::ImpliedPromise> promise = cores.promise_in(packet.message.view());
    if (!promise || promise->kind != consensus::ImpliedPromise::Kind::proposed || promise->term < highest) {
      continue;
    }
    if (promise->term > highest) {
      highest = promise->term;
      held.clear();
    }
    held.insert(packet.id);
  }
  return held;
}

}  // namespace quorate::play
