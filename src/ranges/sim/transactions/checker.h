#pragma once
// Checks the history of transactions: their timestamps, reads, commits and outcomes. It knows no locks and no records.
//
// A transaction takes effect when the first replica applies its commit, or the last lock of an async commit. Each read
// is compared with the commits so far, and each commit with the reads so far. So no search is needed, and a violation
// shows when it happens. The rules:
//   TX-1 a timestamp is unique. It is above all that were issued before it was requested, and not below an
//        earlier commit or safe point. So transactions keep their order in real time.
//   TX-2 a read shows exactly the commits up to its timestamp. A read of the latest version is linearizable.
//   TX-3 no other transaction commits a key between a transaction's read of it and its commit. An insert finds no key.
//        An assertion fails if and only if it is false.
//   TX-4 a transaction has one outcome, and each response about it is truthful. So it is atomic.
//   TX-5 the safe point passes no service safe point and no lock. Only reads below it are refused.
//   TX-6 a deadlock is a cycle of transactions that have requested each other's keys.
//   TX-7 destroying an interval removes all versions of its keys, and of no other key.
// Each function returns the violation, or an empty text. Owned by the clients.

#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "ranges/mvcc/reply.h"

namespace quorate::ranges::simulated {

using mvcc::Timestamp;

/// A transaction's intended change of one key.
struct Write {
  mvcc::Mutation::Kind kind = mvcc::Mutation::Kind::put;
  std::string key{};
  std::string value{};
  Timestamp read_ts = 0;  ///< the transaction's start timestamp, or that of its pessimistic lock on this key
  mvcc::Assertion assertion = mvcc::Assertion::none;
};

/// A read's result for one key.
struct Seen {
  std::string key{};
  bool exists = false;
  std::optional<std::string> value{};  ///< unset if the read did not request it
};

class TransactionChecker {
 public:
  /// How far the history had advanced when a request reached its server. The reply is checked against it.
  struct Before {
    Timestamp floor = 0;      ///< every newly issued timestamp must be greater than this
    std::size_t commits = 0;  ///< includes destroyed intervals
    Timestamp safe_point = 0;
  };
  [[nodiscard]] const Before& now() const { return now_; }
  /// The highest timestamp that a client has received.
  [[nodiscard]] Timestamp latest() const { return batches_.empty() ? 0 : batches_.rbegin()->first; }
  [[nodiscard]] bool exists(const std::string& key) const;

  [[nodiscard]] std::string on_timestamps(const Before& before, Timestamp first, Timestamp last);
  /// A server has reported a safe timestamp, which must have been issued.
  void on_safe_timestamp(Timestamp ts) { now_.floor = std::max(now_.floor, ts); }
  [[nodiscard]] std::string on_read(const Before& before, const mvcc::Snapshot& snapshot, const Seen& seen);

  // ---- writes
  /// The client is about to send its first prewrite.
  void on_prepared(Timestamp start_ts, std::vector<Write> writes, Timestamp min_commit_ts);
  /// Called when a replica applies a commit of the transaction. The transaction takes effect at the first such call.
  [[nodiscard]] std::string on_commit(Timestamp start_ts, Timestamp commit_ts);
  /// Called when a replica applies a prewrite after which `keys` have async commit locks. Returns the commit timestamp
  /// if all keys of the transaction now have one; otherwise 0.
  [[nodiscard]] Timestamp on_async_locks(Timestamp start_ts, std::span<const ByteView> keys, Timestamp min_commit_ts);
  /// A client or server has learned or decided the transaction's outcome.
  [[nodiscard]] std::string on_outcome(mvcc::Outcome outcome);
  [[nodiscard]] bool is_committed(Timestamp start_ts) const;
  /// Called when a replica first applies a prewrite whose assertion about `key` fails.
  [[nodiscard]] std::string on_assertion_failed(const std::string& key, mvcc::Assertion assertion) const;
  /// Called when a replica first applies the erasure of this interval. An empty `to` means unbounded. Each transaction
  /// that writes a key of the interval must write no other key.
  void on_destroyed(ByteView from, ByteView to);

  // ---- locks
  /// The transaction requests a lock of any kind.
  void on_lock_wanted(Timestamp start_ts, const std::string& key) { wanted_.emplace(start_ts, key); }
  /// A range has reported or granted a lock of this transaction. Checks that the lock is not below the safe point.
  [[nodiscard]] static std::string on_lock(const Before& before, Timestamp start_ts);
  [[nodiscard]] std::string on_deadlock(Timestamp start_ts, std::span<const mvcc::Wait> cycle) const;

  // ---- the safe point
  /// Records a safe point seen in a range table or a range, and checks it against the service safe points.
  [[nodiscard]] std::string on_safe_point(Timestamp safe_point);
  [[nodiscard]] std::string on_read_refused(Timestamp ts) const;
  /// Records that a service safe point was granted. It does not expire during the run.
  [[nodiscard]] std::string on_service_safe_point(const std::string& name, Timestamp at);
  /// The client is about to release the service safe point `name`.
  void on_release(const std::string& name) { service_safe_points_.erase(name); }

 private:
  struct Version {
    Timestamp start_ts = 0;
    Timestamp commit_ts = 0;
    std::size_t number = 0;  ///< sequence number of its commit, from 1
    std::optional<std::string> value{};
  };
  struct Key {
    std::vector<Version> versions{Version()};  ///< ascending; before the first commit the key does not exist
    Timestamp last_commit_ts = 0;              ///< includes transactions that only locked the key
    Timestamp last_read_ts = 0;
    std::size_t destroyed_at = 0;  ///< Before::commits when the key was last destroyed

    [[nodiscard]] const Version& at(Timestamp ts) const;
  };
  struct Transaction {
    std::vector<Write> writes{};
    Timestamp min_commit_ts = 0;
    std::map<std::string, Timestamp> async_locks{};  ///< an upper bound on each lock's min_commit_ts
    std::optional<Timestamp> outcome{};              ///< the commit timestamp, or 0 for a rollback
    /// Its key was destroyed, with its lock and outcome. Replies may now disagree, and a late request may commit again.
    bool is_destroyed = false;
  };

  [[nodiscard]] std::string take(const Write& write, Timestamp start_ts, Timestamp commit_ts);

  Before now_;
  std::map<Timestamp, Timestamp> batches_;  ///< issued batches of timestamps: maps the last to the first
  std::map<std::string, Key> keys_;
  std::map<Timestamp, Transaction> transactions_;
  std::set<std::pair<Timestamp, std::string>> wanted_;
  std::map<std::string, Timestamp> service_safe_points_;
};

}  // namespace quorate::ranges::simulated
