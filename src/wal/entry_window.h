#pragma once
// The entries of one group in the log: index to term, kind and payload, or to the payload's offset on disk.
//
// Invariants:
// 1. Lookups by index take constant time. An empty window allocates nothing, so idle groups are cheap.
// 2. A slot whose `serial` is 0 is a hole: the log has no entry at that index.
// 3. The first and the last slot are never holes.
// 4. A slot never moves in memory, because a busy group has hundreds of thousands of slots.
// Owned by the log's table (log_table.h).

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/ids.h"

namespace quorate::wal {

struct EntrySlot {
  Term term;
  std::uint64_t serial = 0;    ///< the serial number of the frame that wrote the entry; 0: the slot is a hole
  std::uint32_t offset = 0;    ///< the payload's offset in its segment; set when the frame is placed there
  std::uint32_t size = 0;      ///< the payload's size
  std::uint32_t checksum = 0;  ///< the payload's checksum
  std::uint8_t kind = 0;
  bool in_memory = true;
  bool damaged = false;  ///< the payload failed its checksum; a damaged payload is never kept in memory
  Buffer payload;        ///< set only while the payload is in memory
};

class EntryWindow {
 public:
  /// The maximum gap between the indexes of neighboring entries; no protocol leaves a larger one. Recovery creates
  /// temporary gaps, because entries that were moved to a newer segment are read long before or after their neighbors.
  static constexpr std::uint64_t kLargestGap = 1ULL << 22;

  [[nodiscard]] bool empty() const { return slots_ == nullptr; }
  [[nodiscard]] LogIndex first() const { return first_; }
  /// One past the last index in the window.
  [[nodiscard]] LogIndex end() const { return LogIndex(first_.value() + (empty() ? 0 : slots_->size())); }

  /// The entry at `index`; null if there is none.
  [[nodiscard]] EntrySlot* find(LogIndex index) {
    return const_cast<EntrySlot*>(static_cast<const EntryWindow*>(this)->find(index));
  }
  [[nodiscard]] const EntrySlot* find(LogIndex index) const {
    if (index < first_ || index >= end()) {
      return nullptr;
    }
    const EntrySlot& slot = (*slots_)[index.value() - first_.value()];
    return slot.serial == 0 ? nullptr : &slot;
  }

  [[nodiscard]] bool is_far_above(LogIndex index) const {
    return !empty() && index >= end() && index.value() - end().value() > kLargestGap;
  }
  [[nodiscard]] bool is_far_below(LogIndex index) const {
    return !empty() && index < first_ && first_.value() - index.value() > kLargestGap;
  }

  /// Returns the slot of `index`, for which is_far_above() and is_far_below() must be false. If `index` is outside the
  /// window, the window grows. The new slot is a hole, and the caller must fill it immediately.
  [[nodiscard]] EntrySlot& at(LogIndex index) {
    if (empty()) {
      slots_ = std::make_unique<std::deque<EntrySlot>>(1);
      first_ = index;
    }
    if (index == end()) {  // the common case: an append
      return slots_->emplace_back();
    }
    if (index < first_) {
      QUORATE_ASSERT(!is_far_below(index), "a gap in the log is within the limit", index, first_);
      slots_->insert(slots_->begin(), first_.value() - index.value(), EntrySlot{});
      first_ = index;
    }
    if (index >= end()) {
      QUORATE_ASSERT(!is_far_above(index), "a gap in the log is within the limit", index, end());
      slots_->resize(index.value() - first_.value() + 1);
    }
    return (*slots_)[index.value() - first_.value()];
  }

  /// Removes the entries from `index` on; `removed(slot)` is called for each.
  template <class Removed>
  void truncate_from(LogIndex index, Removed removed) {
    while (!empty() && (end() > index || slots_->back().serial == 0)) {
      if (slots_->back().serial != 0) {
        removed(slots_->back());
      }
      slots_->pop_back();
      release_if_unused();
    }
  }
  /// Removes the entries up to and including `index`; `removed(slot)` is called for each.
  template <class Removed>
  void discard_up_to(LogIndex index, Removed removed) {
    while (!empty() && (first_ <= index || slots_->front().serial == 0)) {
      if (slots_->front().serial != 0) {
        removed(slots_->front());
      }
      slots_->pop_front();
      first_ = first_.next();
      release_if_unused();
    }
  }

 private:
  void release_if_unused() {
    if (slots_->empty()) {
      slots_.reset();
    }
  }

  LogIndex first_{1};
  std::unique_ptr<std::deque<EntrySlot>> slots_;  ///< null while empty, because even an empty deque allocates memory
};

}  // namespace quorate::wal
