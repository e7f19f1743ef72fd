#pragma once
// Lets requests for pessimistic locks wait at the range's leader, and reports the waits to the range table's leader for
// deadlock detection. Writes that release locks pass through it, and wake the waiters.
//
//   submitted --> waiting --> delayed      A release wakes the oldest transaction that waits for the key. The others
//       ^------------+-----------+         are delayed: they stay queued until the next release or a short timeout.
//
// A woken request is submitted again. If the lock's holder has committed, the request fails with a WriteConflict, as in
// TiKV: the client takes a new `for_update_ts` and retries.
// Invariants:
//   1. Nothing here is needed for safety. A missed release only makes a request wait until its timeout.
//   2. The deadlock detector is told that a wait has ended before any client gets a response, so a stale wait-for edge
//      rarely causes a false deadlock.
// Owned by Transactions, on the loop.

#include <cstdint>
#include <optional>
#include <set>
#include <tuple>
#include <utility>
#include <vector>

#include "ranges/transactions/concurrency_manager.h"
#include "ranges/transactions/wait_for_graph.h"

namespace quorate::ranges {

class LockWaitManager {
 public:
  LockWaitManager(TransactionContext& shared, const TimestampOracle& oracle, ConcurrencyManager& next)
      : shared_(shared), context_(shared.context), oracle_(oracle), next_(next) {}

  /// Submits a request that may wait for a lock; see Transactions::submit(). The request must hold an mvcc::Operation.
  Ticket submit(Request request, Instant deadline, ReplyCallback to, Duration lock_wait = {});

  void on_begin(NodeId from, BeginWait begin);
  void on_end(NodeId from, const EndWait& end) { graph_.remove({from, end.call}); }
  void on_deadlock(DeadlockDetected deadlock);
  // ---- see KeySpaceExtension
  void on_range_changed(const LocalRange& range);
  void on_range_table_changed();

 private:
  enum class Stage : std::uint8_t { fresh, submitted, waiting, delayed };
  struct Watched {
    Request request{};               ///< the operation is stored only if the request may wait for a lock
    std::vector<Buffer> released{};  ///< the keys whose locks the request may release
    std::optional<Instant> until{};  ///< deadline for lock waits; unset if the request does not wait
    Stage stage = Stage::fresh;
    mvcc::Lock lock{};  ///< `lock` and `due` are set only while queued
    Instant due{};
    [[nodiscard]] bool is_queued() const { return stage == Stage::waiting || stage == Stage::delayed; }
  };
  using Calls = service::PendingCalls<Watched, Reply>;
  /// A waiter's position in `queues_`: range, key, start timestamp and ticket. The key points into Watched::lock.
  using Place = std::tuple<RangeId, ByteView, mvcc::Timestamp, Ticket>;

  [[nodiscard]] static Place place_of(const Calls::Call& call);
  /// The requests that wait for `key`, oldest transaction first.
  [[nodiscard]] std::vector<Ticket> queue_of(RangeId range, ByteView key) const;
  void on_reply(std::uint64_t ticket, const Reply& reply);
  void enqueue(Calls::Call& call, const mvcc::Lock& lock);
  void end_wait(Calls::Call& call);
  void dequeue(Calls::Call& call);
  void wake(Calls::Call& call);
  void on_released(RangeId range, ByteView key);
  void set_due(Calls::Call& call, Instant due);
  void on_timer(std::uint64_t);
  void on_sweep(std::uint64_t, Calls::Call& call, CallStatus status);
  void on_abandon(std::uint64_t, Calls::Call& call);
  void give_up(Calls::Call& call, mvcc::KeyError error);

  TransactionContext& shared_;
  Context& context_;
  const TimestampOracle& oracle_;
  ConcurrencyManager& next_;
  Calls calls_{shared_.call_options(), Calls::OnSweep::to<&LockWaitManager::on_sweep>(this),
               Calls::OnAbandon::to<&LockWaitManager::on_abandon>(this)};
  std::set<Place> queues_;
  std::set<std::pair<Instant, Ticket>> due_;
  WaitForGraph graph_;  ///< empty unless this node leads the range table
  env::Timer timer_{context_.loop, Callback<>::to<&LockWaitManager::on_timer>(this)};
};

}  // namespace quorate::ranges
