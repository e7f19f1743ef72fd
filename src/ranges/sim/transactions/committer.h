#pragma once
// The commit of a client's transaction, as client-go's twoPhaseCommitter: the prewrites of all ranges at once, then the
// primary, then the other keys. If one range has all keys, it may ask for a commit in one phase.
//
// It tells the checker that the transaction has failed only if the application could rely on that.
// Owned by its session, which it ends.

#include <vector>

#include "ranges/sim/transactions/session.h"

namespace quorate::ranges::simulated {

/// A transaction that is ready to commit.
struct Prepared {
  /// The whole prewrite, of which each range gets a part. The primary's mutation is the first. With a `commit_ts` it
  /// tries one phase.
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
  void commit_primary(Timestamp commit_ts);
  void commit_secondaries(const Keys& committed, Timestamp commit_ts);
  void on_committed();
  /// `is_certain`: no request that is still on its way can commit the transaction.
  void give_up(bool is_certain);

  Session& session_;
  mvcc::Prewrite whole_;
  Keys keys_;         ///< the primary first; likewise the next
  Keys locked_keys_;  ///< those that get a lock
  bool has_tried_one_phase_ = false;
  bool is_open_ = true;
};

}  // namespace quorate::ranges::simulated
