#pragma once
// The reads of store.h: ranges and transactions (reads.cc), and events for watchers (history.cc).
//
// Invariants:
//   1. A read never sees a part of a command.
//   2. A walk is told when the keys that it reads are replaced or destroyed.
// Owned by the store, on the loop.

#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "etcd/store/mvcc/view.h"
#include "etcd/store/range_walk.h"

namespace quorate::kv {

class Reads {
 public:
  Reads(Mvcc& mvcc, RecordReader reader, RangeWalker::Source source, Bound bound, StoreStats& stats)
      : mvcc_(mvcc),
        view_(mvcc, std::move(reader), View::Sees::committed),
        source_(source),
        bound_(bound),
        stats_(stats) {}
  ~Reads() { lose_walks(); }
  Reads(const Reads&) = delete;
  Reads& operator=(const Reads&) = delete;

  [[nodiscard]] state::Execution range(ByteView request, Reply& reply, Callback<> ready);
  [[nodiscard]] std::shared_ptr<RangeWalk> walk(Buffer request);
  [[nodiscard]] state::Execution read_txn(ByteView request, Reply& reply, Callback<> ready);
  [[nodiscard]] std::shared_ptr<RangeWalk> walk_txn(Buffer request);
  [[nodiscard]] std::shared_ptr<RangeWalk> walk_lease(std::int64_t id, Buffer head, Callback<> ready);
  [[nodiscard]] HistoryPage history(Revision from, ByteView key, ByteView end, std::size_t max_events,
                                    Callback<> ready);
  [[nodiscard]] env::Lookup record_at(std::int64_t main, std::int64_t sub, Event& out, Callback<> ready);

  [[nodiscard]] RecordReader& reader() { return view_.reader(); }
  /// The reads that wait for the end of the command in progress.
  [[nodiscard]] std::vector<Callback<>> take_waiting() { return std::exchange(waiting_, {}); }
  /// True if a walk still reads a revision that the compaction would remove.
  [[nodiscard]] bool holds_compaction();
  void lose_walks();

 private:
  /// A walk that reads nothing. It keeps `revision` and all later ones readable, and is lost with the others.
  [[nodiscard]] std::shared_ptr<RangeWalk> pin(std::int64_t revision);
  void fetch_history(std::int64_t main, std::int64_t sub, std::int64_t last);
  [[nodiscard]] Event make_event(const RecordView& view, Revision at, const Buffer& value) const;

  Mvcc& mvcc_;
  View view_;
  const RangeWalker::Source source_;
  const Bound bound_;  ///< a larger read becomes a walk
  StoreStats& stats_;
  std::vector<Callback<>> waiting_;
  std::vector<std::weak_ptr<RangeWalker>> walks_;
};

}  // namespace quorate::kv
