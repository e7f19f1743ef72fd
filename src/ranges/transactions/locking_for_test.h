#pragma once
// The components that handle locks, on node 1 of two. Node 2 leads the range table and only records their messages, so
// the test plays the timestamp oracle and the deadlock detector. Requests are those of mvcc/rules_for_test.h.

#include <optional>
#include <utility>

#include "ranges/mvcc/rules_for_test.h"
#include "ranges/transactions/cluster_for_test.h"
#include "ranges/transactions/lock_resolver.h"
#include "ranges/transactions/lock_wait_manager.h"

namespace quorate::ranges::test::locking {

using mvcc::test::key;
using mvcc::test::keys;
using mvcc::test::Kind;
using mvcc::test::lock;
using mvcc::test::write;

class LockingTest : public ClusterTest {
 protected:
  void SetUp() override {
    has_transactions = false;
    start(2);
    lead(kTable, 2);
    oracle.emplace(member().shared);
    concurrency.emplace(member().shared, *oracle);
    waits.emplace(member().shared, *oracle, *concurrency);
    resolver.emplace(member().shared, *oracle);
  }

  /// Submits a request to the first range. No time passes.
  Call<Reply>& enter(mvcc::Operation operation, Duration lock_wait = {}, Duration timeout = 1s) {
    Call<Reply>& call = new_call<Reply>();
    call.ticket =
        waits->submit(request_at("a", std::move(operation)), process(1).now() + timeout, call.to(), lock_wait);
    return call;
  }
  /// Like enter(), but lets the request run until it completes or must wait.
  Call<Reply>& send(mvcc::Operation operation, Duration lock_wait = {}, Duration timeout = 1s) {
    Call<Reply>& call = enter(std::move(operation), lock_wait, timeout);
    run(1ms);
    return call;
  }
  /// Responds to all requests for a timestamp.
  void issue(Timestamp ts) {
    for (const service::CallMessage& request : member(2).requested<OracleCall>()) {
      member().inject_response<OracleCall>(2, request, ts);
    }
    run(1ms);
  }
  /// Makes the oracle refuse further requests, until the next issue().
  void overload_oracle() {
    for (std::size_t count = 0; count < kMaxPending; ++count) {
      oracle->request_timestamps(1, 0, Instant::max(), {});
    }
  }
  void abandon(Ticket ticket) { member().key_space.abandon(ticket); }
  std::string reply_to(const Call<Reply>& call, Where where = Where::current()) {
    const Reply reply = await(call, where);
    return reply.code <= ReplyCode::mismatch ? mvcc::test::describe(reply.transactional()) : "refused";
  }
  const TransactionCounts& counts() { return member().shared.counts; }

  std::optional<TimestampOracle> oracle;
  std::optional<ConcurrencyManager> concurrency;
  std::optional<LockWaitManager> waits;
  std::optional<LockResolver> resolver;
};

}  // namespace quorate::ranges::test::locking
