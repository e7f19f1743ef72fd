#pragma once
// The lease of a run that skips time (simulator/runs/time_skips.h). No client renews it.
//
// All functions are blocking. Must outlive the servers' processes.

#include <chrono>
#include <optional>

#include "simulator/runs/blocking_call.h"

namespace quorate::sim {

class LongLease {
 public:
  explicit LongLease(Cluster& cluster) : cluster_(cluster) {}

  [[nodiscard]] bool grant(const Server& member, std::chrono::seconds ttl);
  /// Nullopt if the request fails.
  [[nodiscard]] std::optional<bool> exists(const Server& member);
  /// Passes the time that the leader reports as remaining. Returns false if elections keep extending the lease.
  [[nodiscard]] bool outlast();

 private:
  /// Negative if the lease does not exist; nullopt if the request fails.
  [[nodiscard]] std::optional<std::chrono::seconds> remaining(const Server& member);

  Cluster& cluster_;
  BlockingCall call_{cluster_};
};

}  // namespace quorate::sim
