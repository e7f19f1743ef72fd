#pragma once
// The reads of store.h: ranges and transactions (reads.cc), and events for watchers (watch_history.cc).
//
// Invariants:
//   1. A read never sees a partially applied command.
//   2. A scan is invalidated when the keys that it reads are replaced or destroyed.
// Owned by the store, on the loop.

#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "etcd/store/mvcc/range_view.h"
#include "etcd/store/range_scan.h"

namespace quorate::etcd::store {

class Reads {
 public:
  Reads(Mvcc& mvcc, RecordReader reader, RangeScan::Source source, ReadLimit read_limit, StoreStats& stats)
      : mvcc_(mvcc),
        view_(mvcc, std::move(reader), View::Visibility::committed),
        source_(source),
        read_limit_(read_limit),
        stats_(stats) {}
  ~Reads() { invalidate_scans(); }
  Reads(const Reads&) = delete;
  Reads& operator=(const Reads&) = delete;

  [[nodiscard]] group::WorkStatus range(ByteView request, Reply& reply, Callback<> ready);
  [[nodiscard]] std::shared_ptr<IncrementalScan> scan(Buffer request);
  [[nodiscard]] group::WorkStatus read_txn(ByteView request, Reply& reply, Callback<> ready);
  [[nodiscard]] std::shared_ptr<IncrementalScan> scan_txn(Buffer request);
  [[nodiscard]] std::shared_ptr<IncrementalScan> scan_lease(std::int64_t id, Buffer head, Callback<> ready);
  [[nodiscard]] HistoryPage history(const HistoryQuery& query, Callback<> ready);
  [[nodiscard]] env::Lookup record_at(Revision at, std::int64_t compacted, Callback<> ready);
  /// The result is a dummy scan, so invalidate_scans() affects it too.
  [[nodiscard]] std::shared_ptr<IncrementalScan> pin(std::int64_t revision);

  [[nodiscard]] RecordReader& reader() { return view_.reader(); }
  /// Removes and returns the callbacks of the reads that wait until the current command is fully applied.
  [[nodiscard]] std::vector<Callback<>> take_waiting() { return std::exchange(waiting_, {}); }
  /// True if a scan still reads a revision that the compaction would remove.
  [[nodiscard]] bool holds_compaction();
  void invalidate_scans();

 private:
  void track(const std::shared_ptr<RangeScan>& scan);

  Mvcc& mvcc_;
  View view_;
  const RangeScan::Source source_;
  const ReadLimit read_limit_;  ///< a read that exceeds this limit is served by an incremental scan
  StoreStats& stats_;
  std::vector<Callback<>> waiting_;
  std::vector<std::weak_ptr<RangeScan>> scans_;
};

}  // namespace quorate::etcd::store
