#pragma once
// The expiry times of leases or sessions. Only the leader knows them. They are in memory only, so a renewal writes
// nothing to the log.
//
// Invariants:
//   1. No lease expires before its whole time to live has passed since it was created or renewed, or since this node
//      became leader. Only shorten() takes time away.
//   2. A renewal does not touch the heap. The heap is corrected when the old expiry time comes, in O(log n).
//   3. take_expired() does not return the same id again until requeue() is called for it.
// Owned by the group's Lessor, on the loop; reads no clock.

#include <cstdint>
#include <map>
#include <span>
#include <vector>

#include "base/time.h"

namespace quorate::service {

/// A lease or session, which expires unless its client renews it.
struct Expiring {
  std::int64_t id = 0;
  std::chrono::milliseconds ttl{};  ///< time to live
  std::uint64_t idle_ms = 0;        ///< see lease_checkpoints.h
};

class LeaseExpiryTimes {
 public:
  static constexpr std::size_t kMany = 1000;
  static constexpr std::int64_t kExpiriesPerSecond = 750;

  /// The numeric values are sent between nodes.
  enum class State : std::uint8_t { unknown = 0, live = 1, expiring = 2 };
  struct View {
    State state = State::unknown;
    std::chrono::milliseconds ttl{};
    std::chrono::milliseconds remaining{};  ///< not negative
  };

  /// Starts tracking expiry when this node becomes leader. Every lease gets its full TTL plus `grace`. The times are
  /// spread so that at most kExpiriesPerSecond expire in any second. Otherwise leases that were created together would
  /// expire together.
  void start(std::span<const Expiring> leases, Instant now, Duration grace);
  void stop();

  void add(const Expiring& lease, Instant now);
  void remove(std::int64_t id) { leases_.erase(id); }
  /// Subtracts the time that earlier leaders have waited for a renewal.
  void shorten(std::int64_t id, Duration idle);

  /// Gives `id` its full TTL again, unless it has expired.
  View renew(std::int64_t id, Instant now);
  [[nodiscard]] View time_to_live(std::int64_t id, Instant now) const;

  /// Appends up to `max` expired ids and marks them as expiring, the longest overdue first.
  void take_expired(Instant now, std::size_t max, std::vector<std::int64_t>& ids);
  /// Call when the attempt to revoke `id` has failed, so that take_expired() can return the id again.
  void requeue(std::int64_t id);
  /// Call when this process was suspended for the duration `lost`, and so has not read the renewals that clients sent
  /// meanwhile. Leases that expired during the pause are extended by `lost`.
  void extend_after_pause(Instant now, Duration lost);

  [[nodiscard]] std::size_t size() const { return leases_.size(); }
  /// Ids in order of expiry, then of id.
  [[nodiscard]] std::vector<std::int64_t> by_expiry() const;

 private:
  struct Lease {
    std::chrono::milliseconds ttl{};
    Instant due;
    bool is_expiring = false;
  };
  struct Due {
    Instant due;
    std::int64_t id = 0;
    friend auto operator<=>(const Due&, const Due&) = default;
  };

  void push(Instant due, std::int64_t id);
  void spread();
  /// Pops the next expired lease from the heap, and sets `id` to its id. Returns null if none has expired.
  [[nodiscard]] Lease* pop_due(Instant now, std::int64_t& id);

  std::map<std::int64_t, Lease> leases_;
  /// A min-heap by expiry time. An entry may be earlier than the `due` of its lease, but never later.
  std::vector<Due> heap_;
};

}  // namespace quorate::service
