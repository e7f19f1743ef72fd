#pragma once
// A transaction in progress: compare, check, then run the operations in order. Also a put and a deletion, which are
// commands of their own too.
//
// All checks come before the first change. A call may stop after any key, to wait for a record (`pending`) or
// because its work is used up (`paused`). The next call continues there. Owned by Writes or Reads, on the loop.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "etcd/store/mvcc/comparisons.h"
#include "etcd/store/mvcc/view.h"
#include "etcd/store/range_scan.h"
#include "etcd/store/apply_task.h"

namespace quorate::etcd::store {

/// False if the previous value is being fetched; then nothing changed. `previous` gets its record if it is needed.
[[nodiscard]] bool apply_put(Mvcc& mvcc, View& view, const wire::PutRequest& request, bool wants_reply,
                             Buffer& previous);

/// Deletes the live keys of a range.
class Deletion {
 public:
  [[nodiscard]] group::WorkStatus run(Mvcc& mvcc, View& view, const wire::DeleteRangeRequest& request, bool wants_reply,
                                     group::Work& work);
  /// When run() is done, call one of the next two functions once: reply_chunks() if is_large().
  [[nodiscard]] bool is_large() const { return !chunks_.empty(); }
  [[nodiscard]] wire::DeleteRangeFields reply_fields();
  [[nodiscard]] std::vector<Buffer> reply_chunks();

 private:
  void encode_chunk();

  std::string next_key_;  ///< where it continues
  std::int64_t deleted_ = 0;
  std::vector<Buffer> previous_;  ///< the deleted records that the reply contains, after those in chunks_
  std::size_t previous_bytes_ = 0;
  std::vector<ByteView> pairs_;
  std::vector<Buffer> chunks_;
};

/// A Range of a command that is too large for one step. Nothing changes the keys meanwhile, so it can read the revision
/// in progress.
class RangeInCommand {
 public:
  RangeInCommand(RangeScan::Source source, const wire::RangeRequest& request, std::int64_t revision,
                 std::optional<std::int64_t> count);
  ~RangeInCommand() { scan_->abandon(); }
  RangeInCommand(const RangeInCommand&) = delete;
  RangeInCommand& operator=(const RangeInCommand&) = delete;

  /// Reads no piece if the response is larger than `max_bytes`.
  [[nodiscard]] group::WorkStatus run(group::Work& work, std::uint64_t max_bytes, Callback<> ready);
  /// The size of the response, when run() is done.
  [[nodiscard]] std::uint64_t size_bytes() const { return scan_->size_bytes(); }
  [[nodiscard]] bool waits() const { return waits_; }
  /// The encoded RangeResponse, when run() is done.
  [[nodiscard]] const std::vector<Buffer>& chunks() const { return chunks_; }

 private:
  RangeCountCache count_cache_;  ///< not the view's: the keys of the revision in progress may still change
  std::shared_ptr<RangeScan> scan_;
  std::vector<Buffer> chunks_;
  std::uint64_t read_bytes_ = 0;
  bool waits_ = false;
};

/// Why a Range of a transaction cannot be read, or `none`.
[[nodiscard]] Failure check_revision(const wire::RangeRequest& request, std::int64_t revision,
                                     std::int64_t compact_revision);

class Txn {
 public:
  /// A command has a `source`, and walks each Range that exceeds `bound`. A read has none. Its run() returns `paused`
  /// if the ranges together exceed `bound`, and must not be called again.
  Txn(ApplyTask& task, Mvcc& mvcc, View& view, StoreStats& stats, ReadLimit read_limit, const RangeScan::Source* source)
      : task_(task), mvcc_(mvcc), view_(view), stats_(stats), read_limit_(read_limit), source_(source) {}

  [[nodiscard]] group::WorkStatus run(group::Work& work);
  /// True if run() is pending for a walk, and not for the view's reader.
  [[nodiscard]] bool is_scan_pending() const { return large_range_ && large_range_->waits(); }

 private:
  /// Nested transactions have frames of their own.
  struct Frame {
    wire::TxnFields ops;  ///< the remaining operations
    bool succeeded = false;
    wire::TxnReplyWriter reply;
  };

  [[nodiscard]] Failure check_path(const wire::TxnRequest& txn);
  void enter(const wire::TxnRequest& txn);
  [[nodiscard]] group::WorkStatus run_ops(group::Work& work);
  [[nodiscard]] group::WorkStatus run_op(group::Work& work);
  [[nodiscard]] group::WorkStatus run_range(const wire::RangeRequest& request, wire::TxnReplyWriter& reply,
                                           group::Work& work);
  [[nodiscard]] group::WorkStatus scan_range(const wire::RangeRequest& request, wire::TxnReplyWriter& reply,
                                            group::Work& work);
  void fetch_ahead(wire::TxnFields ops);
  [[nodiscard]] bool is_reply_too_large() const { return reply_bytes_ > group::StreamedReply::kMaxBytes; }
  /// If false, the remaining operations run as on a member that answers no client. Changes only between operations.
  [[nodiscard]] bool builds_reply() const { return task_.wants_reply && !is_reply_too_large(); }

  ApplyTask& task_;
  Mvcc& mvcc_;
  View& view_;
  StoreStats& stats_;
  ReadLimit read_limit_;  ///< limits how much the remaining ranges may read
  const RangeScan::Source* const source_;
  wire::TxnRequest request_;
  std::optional<Comparisons> comparisons_;
  std::size_t next_branch_ = 0;
  std::vector<Frame> frames_;  ///< empty until the checks have passed
  wire::RequestOp op_;
  bool has_op_ = false;  ///< op_ is not finished
  Deletion deletion_;    ///< the deletion that op_ performs
  std::optional<RangeInCommand> large_range_;
  std::uint64_t reply_bytes_ = 0;  ///< of the finished ranges; the reply is at least so large
  std::uint32_t ranges_ = 0;
  std::uint32_t deletes_ = 0;
  std::uint32_t ops_ = 0;  ///< number of operations, not counting nested transactions
};

}  // namespace quorate::etcd::store
