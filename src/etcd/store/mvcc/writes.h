#pragma once
// The commands that change keys and leases, and the state of the one in progress.
//
// A command performs all its checks before its first change, and cannot fail after that. If it returns `pending` or
// `paused`, the next call resumes it. Owned by the store, on the loop.

#include <optional>
#include <utility>

#include "etcd/store/mvcc/reads.h"
#include "etcd/store/mvcc/txn.h"

namespace quorate::etcd::store {

class Writes {
 public:
  Writes(Mvcc& mvcc, RecordReader reader, RangeScan::Source source, ReadLimit read_limit, WriteBuffer& write_buffer,
         StoreObserver& observer, StoreStats& stats)
      : mvcc_(mvcc),
        view_(mvcc, std::move(reader), View::Visibility::changes_in_progress),
        source_(source),
        read_limit_(read_limit),
        write_buffer_(write_buffer),
        observer_(observer),
        stats_(stats) {}

  /// The caller must call reader().begin() before each call of put() or another command, and reader().finish() after
  /// it.
  [[nodiscard]] RecordReader& reader() { return view_.reader(); }
  [[nodiscard]] group::WorkStatus put(ApplyTask& task, group::Work& work);
  [[nodiscard]] group::WorkStatus delete_range(ApplyTask& task, Reads& reads, group::Work& work);
  [[nodiscard]] group::WorkStatus txn(ApplyTask& task, group::Work& work);
  /// Applies a LeaseGrant. `min_ttl` is the minimum TTL for old log entries; see StoreOptions::min_lease_ttl.
  [[nodiscard]] group::WorkStatus grant_lease(ApplyTask& task, std::int64_t min_ttl);
  [[nodiscard]] group::WorkStatus revoke_lease(ApplyTask& task, group::Work& work);
  [[nodiscard]] group::WorkStatus checkpoint_leases(ApplyTask& task, group::Work& work);
  /// True if the command is waiting for a range scan, rather than for individual records to be read.
  [[nodiscard]] bool is_scan_pending() const { return txn_ && txn_->is_scan_pending(); }
  /// Drops the state of the current command. Must be called before that command's ApplyTask is destroyed.
  void end_command() {
    deletion_.reset();
    txn_.reset();
  }

 private:
  Mvcc& mvcc_;
  View view_;
  const RangeScan::Source source_;
  const ReadLimit read_limit_;  ///< a transaction's Range that exceeds this limit is served by an incremental scan
  WriteBuffer& write_buffer_;
  StoreObserver& observer_;
  StoreStats& stats_;
  std::optional<Deletion> deletion_;
  std::optional<Txn> txn_;
};

}  // namespace quorate::etcd::store
