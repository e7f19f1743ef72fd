#pragma once
// Serves the reads of all ranges on a node, from the record store and the changes not yet written to it.
//
// Invariants:
//   1. A read checks the range's version against the same state that it reads. It captures that state when it begins,
//      and does not access the state machine afterwards.
//   2. The loop never waits for a disk. The memory of all replies in progress is bounded; further reads are `busy`.
//   3. The loop itself reads a bounded amount in one iteration. Further reads go to the store's threads.
// Owned by the node's key space, on the loop. The record store must not run callbacks after the reader is destroyed.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>

#include "base/callback.h"
#include "env/clock.h"
#include "env/timer.h"
#include "ranges/store/range_measurement.h"
#include "ranges/store/range_state_machine.h"

namespace quorate::ranges {

class RangeReader {
 public:
  static constexpr std::size_t kPageBytes = 1U << 20;

  /// `page_bytes`: the size of a page of a Dump or an Export, at most kPageBytes. Other reads use smaller pages.
  RangeReader(env::RecordStore& records, const env::Clock& clock, env::Loop& loop, std::size_t page_bytes = kPageBytes,
              NodeId self = {});

  /// Reads the currently applied state. The caller has confirmed that it is recent enough. Calls `done` exactly once,
  /// possibly before returning. For a Dump, the point-in-time view kept between pages expires after 30 s without use.
  void read(const RangeStateMachine& state_machine, Request request, Callback<Reply&&> done);
  /// Reads about one page from a cursor of a sliced read. Calls `done` exactly once, in a later loop iteration unless
  /// it fails. The reply's `view` replaces `view`, and is 0 after the last slice. Both cursors expire if the first
  /// is not read within 30 s. Once it is read, the caller must finish or release both.
  void read_slice(std::uint64_t view, Callback<Reply&&> done);
  /// Releases the view of a Dump, or a cursor of a sliced read.
  void end_view(std::uint64_t view);
  /// Scans the whole range, off the loop. Calls `done` exactly once, in a later loop iteration.
  void measure(const RangeStateMachine& state_machine, std::uint64_t part_bytes, Callback<Result<Measurement>> done);
  /// Call before `state_machine` is destroyed. Releases the storage snapshots that its Dump requests have pinned.
  /// Reads in progress continue.
  void forget(const RangeStateMachine& state_machine);

 private:
  using Cursor = std::shared_ptr<env::RecordCursor>;
  /// A read in progress.
  struct Read {
    Request request;
    Callback<Reply&&> done;
    WallTime now;
    Cursor cursor{};
    Reply reply{};
    std::shared_ptr<mvcc::Reply> txn_reply{};  ///< mutable alias of `reply.txn_reply`
    std::uint64_t reply_bytes = 0;             ///< total size of the keys and values in `reply`
    std::size_t held_bytes = 0;                ///< this read's share of `held_bytes_`
  };
  /// The state of a dump or a sliced read, kept until the client requests the next page.
  struct View {
    Request request;
    Cursor cursor;
    Descriptor range;
    WallTime now;  ///< time of the first page; all TTLs are relative to it
    std::unique_ptr<env::Timer> expiry{};
    std::uint64_t twin = 0;  ///< the second cursor of a sliced read that has not begun; it ends with this one
  };
  struct Measuring {
    Cursor cursor;
    Measurer measurer;
    Callback<Result<Measurement>> done;
  };

  /// Opens the read's cursor. False if the read is rejected; its reply is then set.
  [[nodiscard]] bool begin(const RangeStateMachine& state_machine, Read& read);
  void open_slices(const RangeStateMachine& state_machine, Read& read);
  [[nodiscard]] bool resume_dump(std::uint64_t view, Read& read);
  /// Reads cached records, within this loop iteration's budget. True if the reply is complete.
  [[nodiscard]] bool read_inline(Read& read);
  void renew_inline_budget(std::uint64_t) { inline_bytes_ = 0; }
  /// Adds the page to the reply. True if the reply is complete.
  [[nodiscard]] bool take(Read& read, Result<env::RecordPage> page);
  [[nodiscard]] bool take_for_transaction(Read& read, const mvcc::Operation& operation, env::RecordPage page);
  /// Applies the size limit of a reply, after a page was added to it. True if the reply is complete.
  [[nodiscard]] bool limit_reply(Read& read, bool is_last_page);
  void keep_view(Read& read);
  void expire_later(std::uint64_t view);
  [[nodiscard]] std::size_t count_views(bool are_sliced) const;
  void read_next_page(std::uint64_t number, Read& read);
  void read_queued_pages();
  void on_page(std::uint64_t number, Result<env::RecordPage> page);
  void measure_next_page(std::uint64_t number);
  void on_measured_page(std::uint64_t number, Result<env::RecordPage> page);

  env::RecordStore& records_;
  const env::Clock& clock_;
  env::Loop& loop_;
  const std::size_t page_bytes_;
  /// The last id given to a read or view. Seeded from the time and the node id, so that view ids differ between nodes
  /// and incarnations.
  std::uint64_t last_number_;
  std::map<std::uint64_t, Read> reads_;  ///< reads waiting for a page
  std::deque<std::uint64_t> queued_;     ///< gets and scans whose next page has not been requested yet
  std::uint32_t client_pages_ = 0;       ///< pages of gets and scans that the store is reading
  std::uint32_t page_window_;            ///< the limit of `client_pages_`
  std::map<std::uint64_t, View> views_;
  std::map<std::uint64_t, Measuring> measurings_;
  std::size_t held_bytes_ = 0;    ///< memory used by `reads_`
  std::size_t inline_bytes_ = 0;  ///< bytes charged by read_inline() since its budget was last renewed
  /// Armed while the budget of read_inline() is used up. Renews the budget when it fires.
  env::Timer inline_timer_{loop_, Callback<>::to<&RangeReader::renew_inline_budget>(this)};
};

}  // namespace quorate::ranges
