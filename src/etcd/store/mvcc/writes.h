#pragma once
// The commands that change keys and leases, and the state of the one in progress.
//
// A command makes all its checks before its first change, and cannot fail after that. If it returns `pending` or
// `paused`, the next call continues it. Owned by the store, on the loop.

#include <optional>
#include <utility>

#include "etcd/store/mvcc/txn.h"

namespace quorate::kv {

class Writes {
 public:
  Writes(Mvcc& mvcc, RecordReader reader, RangeWalker::Source source, Bound bound, Journal& journal,
         StoreObserver& observer, StoreStats& stats)
      : mvcc_(mvcc),
        view_(mvcc, std::move(reader), View::Sees::changes_in_progress),
        source_(source),
        bound_(bound),
        journal_(journal),
        observer_(observer),
        stats_(stats) {}

  /// The caller begins and finishes an attempt around each call of a command.
  [[nodiscard]] RecordReader& reader() { return view_.reader(); }
  [[nodiscard]] state::Execution put(Task& task);
  [[nodiscard]] state::Execution delete_range(Task& task, state::Work& work);
  [[nodiscard]] state::Execution txn(Task& task, state::Work& work);
  /// `min_ttl`: see StoreLimits::min_lease_ttl.
  [[nodiscard]] state::Execution grant_lease(Task& task, std::int64_t min_ttl);
  [[nodiscard]] state::Execution revoke_lease(Task& task, state::Work& work);
  /// True if the command is pending although the reader misses nothing.
  [[nodiscard]] bool walk_waits() const { return txn_ && txn_->walk_waits(); }
  /// Call it before the Task is destroyed.
  void end_command() {
    deletion_.reset();
    txn_.reset();
  }

 private:
  Mvcc& mvcc_;
  View view_;
  const RangeWalker::Source source_;
  const Bound bound_;  ///< a larger Range of a transaction becomes a walk
  Journal& journal_;
  StoreObserver& observer_;
  StoreStats& stats_;
  std::optional<Deletion> deletion_;
  std::optional<Txn> txn_;
};

}  // namespace quorate::kv
