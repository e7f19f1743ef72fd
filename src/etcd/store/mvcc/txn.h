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
#include "etcd/store/range_walk.h"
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
  /// When run() is done, call one of the next two functions once: reply_pieces() if is_large().
  [[nodiscard]] bool is_large() const { return !pieces_.empty(); }
  [[nodiscard]] codec::DeleteRangeFields reply_fields();
  [[nodiscard]] std::vector<Buffer> reply_pieces();

 private:
  void encode_piece();

  std::string next_key_;  ///< where it continues
  std::int64_t deleted_ = 0;
  std::vector<Buffer> previous_;  ///< the deleted records that the reply contains, after those in pieces_
  std::size_t previous_bytes_ = 0;
  std::vector<ByteView> pairs_;
  std::vector<Buffer> pieces_;
};

/// A Range of a command that is too large for one step. Nothing changes the keys meanwhile, so it can read the revision
/// in progress.
class RangeInCommand {
 public:
  RangeInCommand(RangeWalker::Source source, const codec::RangeRequest& request, std::int64_t revision,
                 std::optional<std::int64_t> count);
  ~RangeInCommand() { walk_->abandon(); }
  RangeInCommand(const RangeInCommand&) = delete;
  RangeInCommand& operator=(const RangeInCommand&) = delete;

  /// Reads no piece if the response is larger than `max_bytes`.
  [[nodiscard]] state::Execution run(state::Work& work, std::uint64_t max_bytes, Callback<> ready);
  /// The size of the response, when run() is done.
  [[nodiscard]] std::uint64_t size_bytes() const { return walk_->size_bytes(); }
  [[nodiscard]] bool waits() const { return waits_; }
  /// The encoded RangeResponse, when run() is done.
  [[nodiscard]] const std::vector<Buffer>& pieces() const { return pieces_; }

 private:
  PageCounts page_counts_;  ///< not the view's: the keys of the revision in progress may still change
  std::shared_ptr<RangeWalker> walk_;
  std::vector<Buffer> pieces_;
  std::uint64_t read_bytes_ = 0;
  bool waits_ = false;
};

/// Why a Range of a transaction cannot be read, or `none`.
[[nodiscard]] Failure check_revision(const codec::RangeRequest& request, std::int64_t revision,
                                     std::int64_t compact_revision);

class Txn {
 public:
  /// A command has a `source`, and walks each Range that exceeds `bound`. A read has none. Its run() returns `paused`
  /// if the ranges together exceed `bound`, and must not be called again.
  Txn(Task& task, Mvcc& mvcc, View& view, StoreStats& stats, Bound bound, const RangeWalker::Source* source)
      : task_(task), mvcc_(mvcc), view_(view), stats_(stats), bound_(bound), source_(source) {}

  [[nodiscard]] state::Execution run(state::Work& work);
  /// True if run() is pending for a walk, and not for the view's reader.
  [[nodiscard]] bool walk_waits() const { return large_range_ && large_range_->waits(); }

 private:
  /// Nested transactions have frames of their own.
  struct Frame {
    codec::TxnFields ops;  ///< the remaining operations
    bool succeeded = false;
    codec::TxnReplyWriter reply;
  };

  [[nodiscard]] Failure check_path(const codec::TxnRequest& txn);
  void enter(const codec::TxnRequest& txn);
  [[nodiscard]] state::Execution run_ops(state::Work& work);
  [[nodiscard]] state::Execution run_op(state::Work& work);
  [[nodiscard]] state::Execution run_range(const codec::RangeRequest& request, codec::TxnReplyWriter& reply,
                                           state::Work& work);
  [[nodiscard]] state::Execution walk_range(const codec::RangeRequest& request, codec::TxnReplyWriter& reply,
                                            state::Work& work);
  void fetch_ahead(codec::TxnFields ops);
  [[nodiscard]] bool is_reply_too_large() const { return reply_bytes_ > state::LongReply::kMaxBytes; }
  /// If false, the remaining operations run as on a member that answers no client. Changes only between operations.
  [[nodiscard]] bool builds_reply() const { return task_.wants_reply && !is_reply_too_large(); }

  Task& task_;
  Mvcc& mvcc_;
  View& view_;
  StoreStats& stats_;
  Bound bound_;  ///< limits how much the remaining ranges may read
  const RangeWalker::Source* const source_;
  codec::TxnRequest request_;
  std::optional<Comparisons> comparisons_;
  std::size_t next_branch_ = 0;
  std::vector<Frame> frames_;  ///< empty until the checks have passed
  codec::RequestOp op_;
  bool has_op_ = false;  ///< op_ is not finished
  Deletion deletion_;    ///< the deletion that op_ performs
  std::optional<RangeInCommand> large_range_;
  std::uint64_t reply_bytes_ = 0;  ///< of the finished ranges; the reply is at least so large
  std::uint32_t ranges_ = 0;
  std::uint32_t deletes_ = 0;
  std::uint32_t ops_ = 0;  ///< number of operations, not counting nested transactions
};

}  // namespace quorate::kv
