#pragma once
// Raises the transaction safe point on all ranges, and resolves their locks below it, a few ranges at a time.
//
// It tracks key intervals rather than ranges, because ranges split and merge meanwhile.
// Invariant: an interval is done when a range that contained it has applied the transaction safe point, and had no lock
// below it afterwards. Such a lock never comes back: splits and merges preserve the transaction safe point.
// Owned by SafePointManager on the range table's leader, on the loop. It may be destroyed at any time.

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <vector>

#include "ranges/transactions/lock_resolver.h"

namespace quorate::ranges {

class ResolveLocksRound {
 public:
  /// `done` is called when the round has covered all keys. It must not destroy this object synchronously.
  ResolveLocksRound(TransactionContext& shared, LockResolver& resolver, mvcc::Timestamp txn_safe_point,
                    Callback<> done);
  ~ResolveLocksRound();
  ResolveLocksRound(const ResolveLocksRound&) = delete;
  ResolveLocksRound& operator=(const ResolveLocksRound&) = delete;

  [[nodiscard]] mvcc::Timestamp txn_safe_point() const { return txn_safe_point_; }
  [[nodiscard]] bool is_done() const { return to_do_.empty() && failed_.empty() && visits_.empty(); }
  /// The last failure that a retry is unlikely to fix; empty if there was none.
  [[nodiscard]] const std::string& obstacle() const { return obstacle_; }

 private:
  /// An interval of encoded keys. An empty `to` means unbounded.
  struct Interval {
    std::string from;
    std::string to;
  };
  struct Visit {
    Interval keys;
    RangeId range;
    std::uint64_t version = 0;
    Buffer next{};  ///< the plain key at which the next page of locks begins
    bool is_last_page = false;
    Ticket inner = 0;  ///< the pending request to the range or to the lock resolver
  };

  void on_timer(std::uint64_t);
  void begin_visits();
  void on_txn_safe_point_raised(std::uint64_t id, const Reply& reply);
  void scan_page(std::uint64_t id);
  void on_page(std::uint64_t id, const Reply& reply);
  void on_resolved(std::uint64_t id, const Result<bool>& are_gone);
  /// Returns true if `reply` is a success. Otherwise ends the visit `id`, whose keys are retried later.
  [[nodiscard]] bool accept(std::uint64_t id, const Reply& reply);
  void end_visit(std::uint64_t id, bool is_done);
  void try_later(Interval keys);

  TransactionContext& shared_;
  LockResolver& resolver_;
  const mvcc::Timestamp txn_safe_point_;
  const Callback<> done_;
  std::deque<Interval> to_do_{Interval()};
  std::vector<Interval> failed_;  ///< retried when the timer fires
  std::map<std::uint64_t, Visit> visits_;
  std::string obstacle_;
  env::Timer timer_{shared_.context.loop, Callback<>::to<&ResolveLocksRound::on_timer>(this)};
};

}  // namespace quorate::ranges
