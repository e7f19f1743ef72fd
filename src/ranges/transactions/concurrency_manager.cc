#include "ranges/transactions/concurrency_manager.h"

#include <algorithm>
#include <string>
#include <vector>

namespace quorate::ranges {
namespace {

mvcc::Operation& operation_of(Request& request) { return std::get<mvcc::Operation>(request.operation); }

const mvcc::Operation& operation_of(const Request& request) { return std::get<mvcc::Operation>(request.operation); }

/// True for a prewrite that requests a one-phase or async commit, unless it has no mutations.
bool needs_commit_ts(const Request& request) {
  const auto* prewrite = request.transactional<mvcc::Prewrite>();
  if (prewrite == nullptr) {
    return false;
  }
  return (prewrite->commit_ts != 0 || prewrite->async_commit_ts != 0) && !prewrite->mutations.empty();
}

/// A client may offer both one-phase and async commit. One phase takes no locks, and so needs no secondaries.
void prefer_one_phase_commit(mvcc::Operation& operation) {
  auto* prewrite = std::get_if<mvcc::Prewrite>(&operation);
  if (prewrite != nullptr && prewrite->commit_ts != 0 && prewrite->async_commit_ts != 0) {
    prewrite->async_commit_ts = 0;
    prewrite->secondaries.clear();
  }
}

}  // namespace

// ---- all requests -------------------------------------------------------------------------------------------

Ticket ConcurrencyManager::submit(Request request, Instant deadline, ReplyCallback to) {
  prefer_one_phase_commit(operation_of(request));
  if (!note(request) && !needs_commit_ts(request)) {
    return shared_.key_space.submit(std::move(request), deadline, to);
  }
  return hold({std::move(request), latches_.last()}, deadline, to);
}

bool ConcurrencyManager::admit_replica_read(Request request, ReplyCallback to) {
  if (!note(request)) {
    return true;
  }
  hold({.request = std::move(request), .last = latches_.last(), .is_replica_read = true}, Instant::max(), to);
  return false;
}

/// A recorded read makes later commits get a higher timestamp. A scan of a range that is not in `led_` need not be
/// recorded, because the first commit in that range fetches a new timestamp anyway.
bool ConcurrencyManager::note(const Request& request) {
  const ReadSet read = read_set_of(operation_of(request));
  if (!read.interval) {
    latches_.note(read);
  } else if (const auto led = led_.find(request.range); led != led_.end()) {
    led->second.scan_ts = std::max(led->second.scan_ts, read.ts);
  }
  return read.ts != 0 && latches_.blocker_of(request.range, read, latches_.last()) != 0;
}

Ticket ConcurrencyManager::hold(Held held, Instant deadline, ReplyCallback to) {
  const std::size_t bytes = held.request.size_bytes();
  const auto [ticket, call] = calls_.add(std::move(held), deadline, to, bytes);
  if (call != nullptr) {
    proceed(*call);
  }
  return ticket;
}

void ConcurrencyManager::proceed(Calls::Call& call) {
  call.blocker = latches_.blocker_of(call.request.range, read_set_of(operation_of(call.request)), call.last);
  if (call.blocker != 0) {
    context_.trace("transactions.read_waits_for_commit", call.request.range);
    blocked_.emplace(call.blocker, call.ticket);
  } else if (call.is_replica_read) {
    calls_.finish(call, {});
  } else if (needs_commit_ts(call.request)) {
    begin_commit(call);
  } else {
    call.is_submitted = true;
    Request request{call.request.range, call.request.version, std::move(call.request.operation), call.request.read};
    shared_.key_space.submit(std::move(request), call.deadline,
                             ReplyCallback::to<&ConcurrencyManager::on_reply>(this, call.ticket));
  }
}

void ConcurrencyManager::on_sweep(std::uint64_t, Calls::Call& call, CallStatus status) {
  if (status == CallStatus::pending) {
    return;
  }
  const bool is_unknown = call.is_submitted && !call.request.is_read();
  const std::string range = "range " + std::to_string(call.request.range.value());
  blocked_.erase({call.blocker, call.ticket});
  calls_.finish(call, {.code = is_unknown ? ReplyCode::unknown : ReplyCode::unavailable,
                       .reason = is_unknown ? "timed out: the write to " + range + " may still take effect"
                                            : range + " has not served the request: it or the range table has no "
                                                      "majority, or too many requests are pending"});
}

void ConcurrencyManager::on_abandon(std::uint64_t, Calls::Call& call) {
  blocked_.erase({call.blocker, call.ticket});
  calls_.erase(call.ticket);
}

void ConcurrencyManager::on_range_changed(const LocalRange& range) {
  if (shared_.led(range.id) == nullptr) {
    led_.erase(range.id);
  }
}

// ---- commits ------------------------------------------------------------------------------------------------

void ConcurrencyManager::begin_commit(Calls::Call& call) {
  const Request& request = call.request;
  const mvcc::Prewrite& prewrite = *request.transactional<mvcc::Prewrite>();
  const LocalRange* range = shared_.led(request.range);
  if (range == nullptr || range->descriptor().version != request.version) {
    // This node is not the leader, or the range's version differs. Send a dummy read, which either waits until this
    // node is up to date or fails with the right error for the client.
    const mvcc::Get probe{.keys = {prewrite.mutations.front().key}, .snapshot = {.ts = mvcc::kLatest}};
    shared_.key_space.submit({request.range, request.version, mvcc::Operation(probe)}, call.deadline,
                             ReplyCallback::to<&ConcurrencyManager::on_probed>(this, call.ticket));
    return;
  }
  LedRange& led = led_[range->id];
  if (led.term != range->term || led.version != request.version) {
    led = {.term = range->term, .version = request.version};
  }
  std::vector<Buffer> keys;
  keys.reserve(prewrite.mutations.size());
  mvcc::Timestamp read_ts = led.scan_ts;
  for (const mvcc::Mutation& mutation : prewrite.mutations) {
    keys.push_back(mutation.key);
    read_ts = std::max(read_ts, latches_.read_ts(mutation.key.view()));
  }
  const Latches::Id latch = latches_.take(range->id, std::move(keys));
  committing_[latch] = {call.ticket, range->id, range->term, request.version, prewrite.commit_ts == 0};
  const mvcc::Timestamp known = std::max(oracle_.highest(), highest_timestamp_of(operation_of(call.request)));
  if (led.knows_all_reads && read_ts <= known) {
    propose(latch, call);
  } else {
    ++shared_.counts.one_phase_rounds;
    oracle_.request_timestamps(1, 0, call.deadline, TimestampTo::to<&ConcurrencyManager::on_timestamp>(this, latch));
  }
}

void ConcurrencyManager::on_probed(std::uint64_t ticket, const Reply& reply) {
  if (reply.code != ReplyCode::done) {
    calls_.pass(ticket, reply);
  } else if (Calls::Call* call = calls_.find(ticket); call != nullptr) {
    begin_commit(*call);
  }
}

void ConcurrencyManager::on_timestamp(std::uint64_t latch, const Result<mvcc::Timestamp>& ts) {
  const Committing commit = committing_.at(latch);
  Calls::Call* call = calls_.find(commit.ticket);
  const auto led = led_.find(commit.range);
  const bool is_still_led =
      led != led_.end() && led->second.term == commit.term && led->second.version == commit.version;
  if (ts && is_still_led) {
    led->second.knows_all_reads = true;
  }
  if (ts && call != nullptr) {
    propose(latch, *call);
    return;
  }
  release(latch);
  if (!ts) {
    calls_.pass(commit.ticket, {.code = ReplyCode::unavailable, .reason = ts.error().text});
  }
}

void ConcurrencyManager::propose(Latches::Id latch, Calls::Call& call) {
  mvcc::Operation& operation = operation_of(call.request);
  const mvcc::Timestamp commit_ts = std::max(oracle_.highest(), highest_timestamp_of(operation)) + 1;
  auto& prewrite = std::get<mvcc::Prewrite>(operation);
  (prewrite.commit_ts != 0 ? prewrite.commit_ts : prewrite.async_commit_ts) = commit_ts;
  latches_.set_commit_ts(latch, commit_ts);
  call.is_submitted = true;
  shared_.key_space.submit({call.request.range, call.request.version, std::move(call.request.operation)}, call.deadline,
                           ReplyCallback::to<&ConcurrencyManager::on_committed>(this, latch),
                           committing_.at(latch).term);
}

void ConcurrencyManager::on_committed(std::uint64_t latch, const Reply& reply) {
  const Committing commit = committing_.at(latch);
  TransactionCounts& counts = shared_.counts;
  if (reply.code == ReplyCode::done && commit.is_async) {
    ++(reply.transactional().min_commit_ts != 0 ? counts.async_prewrites : counts.async_fallbacks);
  } else if (reply.code == ReplyCode::done) {
    ++(reply.transactional().commit_ts != 0 ? counts.one_phase_commits : counts.one_phase_fallbacks);
  }
  release(latch);
  calls_.pass(commit.ticket, reply);
}

void ConcurrencyManager::release(Latches::Id latch) {
  committing_.erase(latch);
  latches_.release(latch);
  for (auto one = blocked_.lower_bound({latch, 0}); one != blocked_.end() && one->first == latch;
       one = blocked_.lower_bound({latch, 0})) {
    proceed(calls_.at(blocked_.extract(one).value().second));
  }
}

}  // namespace quorate::ranges
