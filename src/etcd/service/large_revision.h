#pragma once
// One watcher's progress through a revision that does not fit into one slice of history. The revision is read twice.
// The first pass adds up the sizes of its events, because a gRPC message begins with its length. The second sends them.
//
// Invariants:
//   1. Both passes read as of the same compacted revision, so they find the same events and previous versions.
//   2. The revision is pinned only from the first part on. A watcher that waits for its turn delays no compaction.
// Owned by its watcher, on the loop.

#include <algorithm>
#include <cstdint>
#include <memory>

#include "base/assert.h"
#include "etcd/service/watch_interface.h"
#include "etcd/store/range_scan.h"

namespace quorate::etcd {

class LargeRevision {
 public:
  LargeRevision(std::int64_t revision, const store::Store& store)
      : next_{revision, 0}, compacted_(std::max(revision - 1, store.compact_revision())) {}

  [[nodiscard]] bool is_measured() const { return is_measured_; }
  [[nodiscard]] bool has_sent() const { return sent_bytes_ > 0; }
  [[nodiscard]] bool is_done() const { return is_measured_ && sent_bytes_ == size_bytes_; }

  /// Returns false if a compaction has removed what was measured. Renews a pin that was lost to a snapshot.
  [[nodiscard]] bool keep_readable(store::Store& store) {
    if (pin_ != nullptr && !pin_->is_lost()) {
      return true;
    }
    if (store.compact_revision() > compacted_) {
      return false;
    }
    if (pin_ != nullptr) {
      pin_ = store.pin(compacted_);
    }
    return true;
  }

  /// Restricts `query` to the next slice of this revision.
  void narrow(store::HistoryQuery& query) const {
    query.from = next_;
    query.last = next_.main;
    query.max_events = SIZE_MAX;
    query.compacted = compacted_;
  }

  void measure(const store::Event& event, std::size_t encoded_size) {
    if (size_bytes_ == 0) {
      first_sub_ = event.sub_revision;
    }
    size_bytes_ += field_size_of(encoded_size);
  }

  /// Counts `events` as sent.
  [[nodiscard]] RevisionPart make_part(std::span<const WatchEvent> events, store::Store& store) {
    const bool is_first = !has_sent();
    if (is_first) {
      pin_ = store.pin(compacted_);
    }
    for (const WatchEvent& event : events) {
      sent_bytes_ += field_size_of(event.encoded.size());
    }
    QUORATE_ASSERT(sent_bytes_ <= size_bytes_, "no more is sent than was measured", next_.main, sent_bytes_,
                   size_bytes_);
    return {.events = events, .revision_bytes = size_bytes_, .is_first = is_first, .is_last = is_done()};
  }

  /// Call it after each slice, with the position at which the slice ends.
  void advance(store::Revision next) {
    if (next.main == next_.main) {
      next_ = next;
      return;
    }
    QUORATE_ASSERT(!is_measured_ || is_done(), "all that was measured is sent", next_.main, sent_bytes_, size_bytes_);
    is_measured_ = true;
    next_.sub = first_sub_;
  }

 private:
  store::Revision next_;
  const std::int64_t compacted_;
  std::int64_t first_sub_ = 0;  ///< of the first event that the watcher wants
  bool is_measured_ = false;
  std::uint64_t size_bytes_ = 0;
  std::uint64_t sent_bytes_ = 0;
  std::shared_ptr<store::IncrementalScan> pin_;
};

}  // namespace quorate::etcd
