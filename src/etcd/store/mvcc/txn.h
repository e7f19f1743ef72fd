#pragma once
// A transaction in progress: it compares, checks, then runs the operations in order. This file also has put and delete,
// which the standalone commands share.
//
// All checks come before the first change. A call may stop after any key, to wait for a record (`pending`) or because
// its work budget is exhausted (`paused`). The next call resumes there. Owned by Writes or Reads, on the loop.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "etcd/store/apply_task.h"
#include "etcd/store/mvcc/comparisons.h"
#include "etcd/store/mvcc/range_view.h"
#include "etcd/store/range_scan.h"

namespace quorate::etcd::store {

/// Bytes that a command copies are charged at a higher rate than kBytesPerUnit. They stay in memory until the end of
/// the loop iteration, and a chunk of them may hold many small pairs.
inline constexpr std::size_t kCopiedBytesPerUnit = 256;

/// Applies a put. Returns false, and changes nothing, if the previous value is still being fetched. `previous` receives
/// the previous record if the request needs it.
[[nodiscard]] bool apply_put(Mvcc& mvcc, View& view, const wire::PutRequest& request, bool wants_reply,
                             Buffer& previous, group::Work& work);

/// Deletes the live keys of a range.
class Deletion {
 public:
  Deletion() = default;
  /// Beyond this size, the previous pairs are only measured, for a DeletionReply.
  explicit Deletion(std::uint64_t max_pair_bytes) : max_pair_bytes_(max_pair_bytes) {}

  [[nodiscard]] group::WorkStatus run(Mvcc& mvcc, View& view, const wire::DeleteRangeRequest& request, ApplyTask& task,
                                      group::Work& work);
  /// True if the reply needs several chunks. After run() is done, get the reply exactly once: with reply_chunks() if
  /// this is true, and with reply_fields() otherwise.
  [[nodiscard]] bool is_large() const { return !chunks_.empty(); }
  [[nodiscard]] wire::DeleteRangeFields reply_fields();
  [[nodiscard]] std::vector<Buffer> reply_chunks();
  [[nodiscard]] bool omits_pairs() const { return pair_bytes_ > max_pair_bytes_; }
  [[nodiscard]] std::uint64_t pair_bytes() const { return pair_bytes_; }
  [[nodiscard]] std::int64_t deleted() const { return deleted_; }

 private:
  void encode_chunk();

  std::string next_key_;  ///< the key at which run() resumes
  std::int64_t deleted_ = 0;
  std::uint64_t max_pair_bytes_ = UINT64_MAX;
  std::uint64_t pair_bytes_ = 0;  ///< of the deleted pairs, encoded as prev_kvs
  std::vector<Buffer> previous_;  ///< deleted records for the reply's prev_kvs that are not yet encoded into chunks_
  std::size_t previous_bytes_ = 0;
  std::vector<ByteView> pairs_;
  std::vector<Buffer> chunks_;
};

/// A Range inside a write transaction that is too large for one step. No keys change while it runs, so it can read the
/// transaction's uncommitted revision.
class RangeInCommand {
 public:
  RangeInCommand(RangeScan::Source source, const wire::RangeRequest& request, std::int64_t revision,
                 std::optional<std::int64_t> count);
  ~RangeInCommand() { scan_->abandon(); }
  RangeInCommand(const RangeInCommand&) = delete;
  RangeInCommand& operator=(const RangeInCommand&) = delete;

  /// Continues building the response, and charges `meter`. Ends early, without chunks, if the budget is exceeded.
  [[nodiscard]] group::WorkStatus run(group::Work& work, CostMeter& meter, Callback<> ready);
  [[nodiscard]] bool waits() const { return waits_; }
  /// The encoded RangeResponse, when run() is done.
  [[nodiscard]] const std::vector<Buffer>& chunks() const { return chunks_; }

 private:
  /// This scan's own cache of key counts. It must not use the shared one, because it reads a revision that the
  /// transaction may still change.
  RangeCountCache count_cache_;
  std::shared_ptr<RangeScan> scan_;
  std::vector<Buffer> chunks_;
  std::uint64_t read_bytes_ = 0;
  bool waits_ = false;
  bool is_prepared_ = false;
};

/// Returns the error for a transaction's Range whose revision is not readable, or `none`.
[[nodiscard]] Failure check_revision(const wire::RangeRequest& request, std::int64_t revision,
                                     std::int64_t compact_revision);

class Txn {
 public:
  /// A write command passes a `source`; each Range that exceeds `read_limit` is then served by an incremental scan. A
  /// read-only transaction passes null; if its ranges together exceed `read_limit`, run() returns `paused` and must not
  /// be called again.
  Txn(ApplyTask& task, Mvcc& mvcc, View& view, StoreStats& stats, ReadLimit read_limit, const RangeScan::Source* source)
      : task_(task), mvcc_(mvcc), view_(view), stats_(stats), read_limit_(read_limit), source_(source) {}

  [[nodiscard]] group::WorkStatus run(group::Work& work);
  /// True if run() is waiting for a scan rather than for the view's reader.
  [[nodiscard]] bool is_scan_pending() const { return large_range_ && large_range_->waits(); }

 private:
  /// The execution state of one transaction. Each nested transaction has its own frame.
  struct Frame {
    wire::TxnFields ops;  ///< the remaining operations
    bool succeeded = false;
    wire::TxnReplyWriter reply;
  };

  [[nodiscard]] Failure check_path(const wire::TxnRequest& txn, CostMeter& copies);
  void enter(const wire::TxnRequest& txn);
  [[nodiscard]] group::WorkStatus run_ops(group::Work& work);
  [[nodiscard]] group::WorkStatus run_op(group::Work& work);
  [[nodiscard]] group::WorkStatus run_range(const wire::RangeRequest& request, wire::TxnReplyWriter& reply,
                                            group::Work& work);
  [[nodiscard]] group::WorkStatus scan_range(const wire::RangeRequest& request, wire::TxnReplyWriter& reply,
                                             group::Work& work);
  void fetch_ahead(wire::TxnFields ops);
  [[nodiscard]] bool builds_reply() const { return task_.builds_reply(); }

  ApplyTask& task_;
  Mvcc& mvcc_;
  View& view_;
  StoreStats& stats_;
  ReadLimit read_limit_;  ///< how much the transaction's remaining Range operations may read
  const RangeScan::Source* const source_;
  wire::TxnRequest request_;
  std::optional<Comparisons> comparisons_;
  std::size_t next_branch_ = 0;
  std::vector<Frame> frames_;  ///< the stack of nested transactions; empty until the checks have passed
  wire::RequestOp op_;
  bool has_op_ = false;  ///< op_ holds an operation that has not finished yet
  Deletion deletion_;    ///< the deletion that op_ performs
  std::optional<RangeInCommand> large_range_;
  std::uint32_t ranges_ = 0;
  std::uint32_t deletes_ = 0;
  std::uint32_t ops_ = 0;  ///< number of operations, not counting nested transactions
};

}  // namespace quorate::etcd::store
