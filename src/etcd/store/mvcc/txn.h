#pragma once
// A transaction in progress: compare, check, then run the operations in order. Also a put and a deletion, which are
// commands of their own too.
//
// All checks come before the first change. A call may stop after any change, to wait for a record (`pending`) or
// because its work is used up (`paused`). The next call continues there. Owned by Writes or Reads, on the loop.

#include <cstdint>
#include <string>
#include <vector>

#include "etcd/store/mvcc/view.h"
#include "etcd/store/task.h"

namespace quorate::kv {

/// False if the previous value is being fetched; then nothing changed. `previous` gets its record if it is needed.
[[nodiscard]] bool apply_put(Mvcc& mvcc, View& view, const codec::PutRequest& request, bool wants_reply,
                             Buffer& previous);

/// Deletes the live keys of a range.
class Deletion {
 public:
  [[nodiscard]] state::Execution run(Mvcc& mvcc, View& view, const codec::DeleteRangeRequest& request, bool wants_reply,
                                     state::Work& work);
  /// Call it once, when run() is done.
  [[nodiscard]] codec::DeleteRangeFields reply_fields();

 private:
  std::string next_key_;  ///< where it continues
  std::int64_t deleted_ = 0;
  std::vector<Buffer> previous_;  ///< the deleted records, if the reply contains them
  std::vector<ByteView> pairs_;
};

class Txn {
 public:
  /// If the ranges together exceed `bound`, run() returns `paused`.
  Txn(Task& task, Mvcc& mvcc, View& view, StoreStats& stats, Bound bound = {})
      : task_(task), mvcc_(mvcc), view_(view), stats_(stats), bound_(bound) {}

  [[nodiscard]] state::Execution run(state::Work& work);
  /// For each transaction, whether its comparisons are true. Nested transactions follow their parent.
  [[nodiscard]] const std::vector<bool>& branches() const { return branches_; }

 private:
  /// Nested transactions have frames of their own.
  struct Frame {
    codec::TxnFields ops;  ///< the remaining operations
    bool succeeded = false;
    codec::TxnReplyWriter reply;
  };

  [[nodiscard]] bool compare(const codec::CompareRequest& request);
  [[nodiscard]] bool compare_entry(const codec::CompareRequest& request, const KeyEntry* entry);
  [[nodiscard]] bool all_true(codec::TxnFields compares);
  void choose_path(const codec::TxnRequest& txn);
  [[nodiscard]] Failure check_path(const codec::TxnRequest& txn);
  void enter(const codec::TxnRequest& txn);
  [[nodiscard]] state::Execution run_ops(state::Work& work);
  [[nodiscard]] state::Execution run_op(state::Work& work);
  [[nodiscard]] state::Execution run_range(const codec::RangeRequest& request, codec::TxnReplyWriter& reply);
  void fetch_ahead(codec::TxnFields ops);

  Task& task_;
  Mvcc& mvcc_;
  View& view_;
  StoreStats& stats_;
  Bound bound_;  ///< limits how much the remaining ranges may read
  std::vector<bool> branches_;
  std::size_t next_branch_ = 0;
  std::vector<Frame> frames_;  ///< empty until the checks have passed
  codec::RequestOp op_;
  bool has_op_ = false;  ///< op_ is not finished
  Deletion deletion_;    ///< the deletion that op_ performs
  std::uint32_t ranges_ = 0;
  std::uint32_t deletes_ = 0;
  std::uint32_t ops_ = 0;  ///< number of operations, not counting nested transactions
};

}  // namespace quorate::kv
