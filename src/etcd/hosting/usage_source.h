#pragma once
// etcd's keys for `quorate usage`. It reads only the key index, so no value is fetched.
//
// Invariants:
//   1. Permissions are checked in each slice, against the state that it reads.
//   2. A key that the caller may not read affects no figure, and is never the position of a scan.
// Owned by the hosted service, on the loop.

#include <chrono>
#include <cstdint>
#include <deque>

#include "env/clock.h"
#include "env/timer.h"
#include "etcd/store/store.h"
#include "usage/source.h"

namespace quorate::etcd {

class UsageSource final : public usage::Source {
 public:
  UsageSource(const store::Store& store, const env::Clock& clock, env::Loop& loop)
      : store_(store), clock_(clock), timer_(loop, Callback<>::to<&UsageSource::note_revision>(this)) {}

  /// Call it once the member has caught up. Revisions have no time, so only later ones can count as recent.
  void start() { note_revision(0); }

  [[nodiscard]] Status authorize(const service::OperatorCaller& /*caller*/) override { return {}; }
  void read_slice(usage::Scan& scan, Callback<Status> done) override { done(count_slice(scan)); }

 private:
  static constexpr Duration kMarkInterval = std::chrono::minutes(1);
  struct Mark {
    Instant time;
    std::int64_t revision = 0;
  };

  void note_revision(std::uint64_t);
  [[nodiscard]] Status count_slice(usage::Scan& scan) const;

  const store::Store& store_;
  const env::Clock& clock_;
  std::deque<Mark> marks_;  ///< the first is an hour old, or from start()
  env::Timer timer_;
};

}  // namespace quorate::etcd
