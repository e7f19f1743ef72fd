#include "simulator/runs/copied_disks.h"

#include <algorithm>
#include <vector>

namespace quorate::sim {

bool wait_until_linked(Cluster& cluster) {
  constexpr int kMaxElectionTimeouts = 60;
  const std::vector<Server*> all = cluster.servers();
  const auto has_all_links = [&](const Server* one) {
    return std::ranges::all_of(all, [one](const Server* other) { return other == one || one->is_linked_to(*other); });
  };
  for (int i = 0; i < kMaxElectionTimeouts && !cluster.has_failed(); ++i) {
    if (std::ranges::all_of(all, has_all_links)) {
      return true;
    }
    cluster.run_for(cluster.election_timeout());
  }
  return false;
}

void check_originals(Cluster& cluster) {
  if (!wait_until_linked(cluster)) {
    cluster.fail_always("I-24: a copy of a disk has expelled a member" + cluster.describe());
  }
}

bool is_accepted_by_an_original(const Cluster& cluster, const Server& copy) {
  return !cluster.servers([&copy](const Server& original) { return original.is_linked_to(copy); }).empty();
}

void start_clone(Cluster& cluster, Server& original, Server& clone) {
  cluster.log_event("the operator starts a clone of " + original.name() + " on " + clone.name());
  cluster.trace({"sim.clone_started"});
  clone.is_copy = true;
  clone.copy_disk_of(original);
  cluster.start(clone);
  if (!cluster.run_until(5 * cluster.election_timeout(), [&] { return !clone.last_error.empty(); })) {
    cluster.fail_always(is_accepted_by_an_original(cluster, clone)
                            ? "I-24: a copy of a disk has expelled the running " + original.name()
                            : "I-24: a refused copy of " + original.name() + " does not stop");
    return;
  }
  cluster.end(clone, false);
  // Wait before crashing the original. Other servers may have postponed the clone's handshake, and may still be
  // checking whether the original is alive.
  cluster.run_for(cluster.election_timeout());
  cluster.end(original, false);
  cluster.start(clone);
  cluster.run_for(2 * cluster.election_timeout());
  cluster.end(clone, false);
  cluster.start(original);
  check_originals(cluster);
}

}  // namespace quorate::sim
