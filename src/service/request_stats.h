#pragma once
// Counts the results of one group's requests on this node since it started, for /metrics.

#include <cstdint>

#include "service/request_table.h"

namespace quorate::service {

struct RequestStats {
  std::uint64_t pending_writes = 0;
  std::uint64_t failed_writes = 0;  ///< writes that were not appended, or whose outcome is unknown
  std::uint64_t failed_reads = 0;   ///< linearizable reads that no majority confirmed
  std::uint64_t slow_reads = 0;     ///< linearizable reads that took longer than kSlowRead, or failed
  std::uint64_t renewals = 0;       ///< renewals of leases or sessions; counted on the leader
  std::uint64_t expired = 0;        ///< leases or sessions that expired; counted on the leader
  std::uint64_t sent_snapshots = 0;

  static constexpr Duration kSlowRead = std::chrono::milliseconds(500);  ///< the same threshold as in etcd

  void on_response(const Request& request, Duration took) {
    const bool is_lost = is_unavailable(request.result.outcome);
    if (request.kind == RequestKind::write) {
      failed_writes += is_lost ? 1 : 0;
    } else if (request.kind == RequestKind::read && !request.is_local) {
      failed_reads += is_lost ? 1 : 0;
      slow_reads += is_lost || took > kSlowRead ? 1 : 0;
    }
  }
  /// The client stopped waiting for `request`.
  void on_abandoned(const Request& request) {
    failed_writes += request.kind == RequestKind::write && request.stage != Stage::completed ? 1 : 0;
  }

 private:
  [[nodiscard]] static bool is_unavailable(Outcome outcome) {
    switch (outcome) {
      case Outcome::no_leader:
      case Outcome::leader_changed:
      case Outcome::timed_out:
      case Outcome::timed_out_leader_lost:
      case Outcome::timed_out_connection:
      case Outcome::waits_for_leader:
      case Outcome::catching_up: return true;
      default: return false;
    }
  }
};

}  // namespace quorate::service
