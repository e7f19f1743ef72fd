#pragma once
// The safe timestamp of each follower replica: a read at or below it needs no other node. It is like CockroachDB's
// closed timestamp, because the replica may still have locks below it.
//
// While its clients want stale reads, a node periodically takes a timestamp and sends it to all other nodes. Each of
// them promises to choose only higher commit timestamps, and reports the last log index of the ranges that it leads. It
// lists only the ranges that have changed, so an idle range costs nothing and stays quiesced.
//
// Invariants:
//   1. A two-phase commit at or below the timestamp was prewritten before the timestamp was issued. So its locks are in
//      the log of every later leader, and of a leader that was still current at that time.
//   2. A leader's promise counts only while this replica follows it in that term, and the two are a majority. No other
//      leader was then elected before the timestamp was issued. A leader that is elected later takes a new timestamp.
// So a learner, and a follower in a range with more than three voters, have no safe timestamp.
// Owned by Transactions, on the loop.

#include <cstdint>
#include <map>
#include <set>

#include "ranges/transactions/concurrency_manager.h"

namespace quorate::ranges {

class SafeTimestamps {
 public:
  SafeTimestamps(TransactionContext& shared, TimestampOracle& oracle, const ConcurrencyManager& commits)
      : shared_(shared), context_(shared.context), oracle_(oracle), commits_(commits) {}

  /// Keeps the safe timestamps advancing for TransactionOptions::safe_timestamps_last.
  void keep_advancing();
  /// The replica's safe timestamp; 0 if it has none.
  [[nodiscard]] mvcc::Timestamp of(const LocalRange& range) const;
  /// The lowest timestamp that a connected node has promised. Each follower that is caught up has reached it.
  [[nodiscard]] mvcc::Timestamp lowest() const;

  /// Serves the call of node `from`.
  [[nodiscard]] PromiseCall::Response promise_to(NodeId from, const PromiseCall::Request& request);
  // ---- see KeySpaceExtension
  void on_proposed(const LocalRange& range) { changed_.insert(range.id); }
  void on_range_changed(const LocalRange& range);

 private:
  /// A node that has asked this one.
  struct Requester {
    CallId last_response{};
    std::set<RangeId> unsent{};
  };
  /// A node that has responded to this one.
  struct Leader {
    CallId last_response{};
    mvcc::Timestamp ts = 0;
  };
  /// The last report about a range. Once the replica has applied `last`, it has the timestamp of `leader`.
  struct Promise {
    NodeId leader{};  ///< none: the promise has ended
    Term term{};
    LogIndex last{};
    mvcc::Timestamp reached = 0;  ///< the safe timestamp when the promise last changed
    bool is_followed = false;     ///< at its last event, the replica followed `leader` in `term`
  };

  [[nodiscard]] PromiseCall::Range report_on(RangeId id, NodeId requester) const;
  void tick(std::uint64_t);
  void on_timestamp(std::uint64_t, const Result<mvcc::Timestamp>& ts);
  void on_response(NodeId from, const std::optional<PromiseCall::Response>& response);
  /// Keeps what the replica has reached, but takes no later timestamps from the range's promise.
  void end_promise(RangeId id);

  TransactionContext& shared_;
  Context& context_;
  TimestampOracle& oracle_;
  const ConcurrencyManager& commits_;

  // ---- as a leader
  std::set<RangeId> led_;
  std::set<RangeId> changed_;  ///< led ranges whose log has grown since the last response, or is about to
  std::map<NodeId, Requester> requesters_;

  // ---- as a follower
  Instant needed_until_;
  bool is_taking_timestamp_ = false;
  service::CallScope round_;  ///< only the responses to the latest round count
  mvcc::Timestamp round_ts_ = 0;
  std::map<NodeId, Leader> leaders_;
  std::map<RangeId, Promise> promises_;
  env::Timer timer_{context_.loop, Callback<>::to<&SafeTimestamps::tick>(this)};
};

}  // namespace quorate::ranges
