#pragma once
// Timers ordered by deadline: a binary heap over a table of slots.
//
// Invariants:
// 1. arm and cancel take O(log n), and allocate only while the tables grow.
// 2. Timers with equal deadlines fire in the order in which they were armed.
// 3. An id is never used twice: it contains the slot and the slot's use count.
// Owned by the event loop, on its thread.

#include <cstdint>
#include <vector>

#include "base/callback.h"
#include "base/time.h"
#include "env/loop.h"

namespace quorate::posix {

class TimerHeap {
 public:
  env::TimerId arm(Instant deadline, Callback<> fired);
  /// Ignores ids that have fired, were cancelled or never existed.
  void cancel(env::TimerId timer);

  [[nodiscard]] bool empty() const { return heap_.empty(); }
  /// The earliest deadline. The heap must not be empty.
  [[nodiscard]] Instant earliest() const { return heap_.front().deadline; }
  /// Returns the number that the next armed timer will get. take_due() uses it to skip timers that were armed later.
  [[nodiscard]] std::uint64_t mark() const { return next_order_; }
  /// Removes the earliest timer that is due at `now` and was armed before `mark`. Empty callback: there is none.
  [[nodiscard]] Callback<> take_due(Instant now, std::uint64_t mark);

 private:
  struct Item {
    Instant deadline;
    std::uint64_t order;
    std::uint32_t slot;
  };
  struct Slot {
    Callback<> fired;
    std::uint32_t use = 0;         ///< changes with each use of the slot; odd while armed
    std::uint32_t heap_index = 0;  ///< the position in the heap while armed; otherwise the next free slot
  };

  static bool before(const Item& a, const Item& b) {
    return a.deadline != b.deadline ? a.deadline < b.deadline : a.order < b.order;
  }
  void place(std::uint32_t index, const Item& item);
  void sift_up(std::uint32_t index, const Item& item);
  void sift_down(std::uint32_t index, const Item& item);
  void remove(std::uint32_t index);
  void release(std::uint32_t slot);

  std::vector<Item> heap_;
  std::vector<Slot> slots_;
  std::uint64_t next_order_ = 0;
  static constexpr std::uint32_t kNoSlot = 0xFFFFFFFF;
  std::uint32_t free_ = kNoSlot;
};

}  // namespace quorate::posix
