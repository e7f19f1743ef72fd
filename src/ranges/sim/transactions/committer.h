#pragma once
// Commits a simulated client's transaction, like client-go's twoPhaseCommitter: it prewrites in all ranges at once,
// then commits the primary key, then the other keys. If all keys are in one range, it may request a one-phase commit.
// With async commit, the transaction is committed as soon as all prewrites have succeeded.
//
// It reports a failure to the checker only if a real application could be sure that the transaction did not commit.
// Owned by the client's session, and ends that session when it is done.

#include <vector>

#include "ranges/sim/transactions/session.h"

namespace quorate::ranges::simulated {

/// A transaction that is ready to commit.
struct Prepared {
  /// The whole prewrite, of which each range gets a part. The primary's mutation is the first. A nonzero `commit_ts`
  /// requests a one-phase commit, and a nonzero `async_commit_ts` async commit.
  mvcc::Prewrite prewrite{};
  std::vector<Write> writes{};  ///< the same mutations, for the checker
};

class Committer {
 public:
  Committer(Session& session, Prepared prepared);

  void begin();
  /// True until the transaction has committed or failed.
  [[nodiscard]] bool is_open() const { return is_open_; }

 private:
  using Next = Session::Batches::Next;

  [[nodiscard]] mvcc::Operation prewrite_of(const Keys& batch);
  void on_prewritten(const Keys& batch, const mvcc::Reply& reply, const Next& next);
  void on_all_prewritten();
  void commit_primary(Timestamp commit_ts);
  void commit_secondaries(const Keys& committed, Timestamp commit_ts);
  void on_committed();
  /// Aborts the commit. Rolls back only if `is_certain`, meaning that no request in flight can still commit the
  /// transaction.
  void give_up(bool is_certain);

  Session& session_;
  mvcc::Prewrite whole_;
  Keys keys_;                      ///< the keys of all mutations, primary first
  Keys locked_keys_;               ///< the keys that get a lock, primary first
  Timestamp async_commit_ts_ = 0;  ///< the highest min_commit_ts in the replies so far
  const bool has_tried_async_commit_ = whole_.async_commit_ts != 0;
  bool has_tried_one_phase_ = false;
  bool is_open_ = true;
};

}  // namespace quorate::ranges::simulated
