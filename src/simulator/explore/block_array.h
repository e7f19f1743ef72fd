#pragma once
// A large array of fixed-size records that grows and shrinks at its end. It consists of blocks and is never copied, so
// a search may use nearly all of the machine's memory. Empty blocks are freed.
//
// Invariant: a record never moves.
// Owned by one object, on one thread.

#include <cstddef>
#include <memory>
#include <vector>

namespace quorate::explore {

template <class T>
class BlockArray {
 public:
  /// Each record has `width` values.
  explicit BlockArray(std::size_t width = 1) : width_(width) {}

  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] T* operator[](std::size_t record) { return place(record); }
  [[nodiscard]] const T* operator[](std::size_t record) const { return place(record); }

  /// Adds a record, whose values are uninitialized.
  [[nodiscard]] T* append() {
    if (size_ == blocks_.size() * kRecords) {
      blocks_.push_back(std::make_unique_for_overwrite<T[]>(kRecords * width_));
    }
    return place(size_++);
  }
  void drop_last() {
    --size_;
    if (size_ + kRecords < blocks_.size() * kRecords) {
      blocks_.pop_back();
    }
  }

 private:
  static constexpr std::size_t kRecords = std::size_t{1} << 16;

  [[nodiscard]] T* place(std::size_t record) const {
    return blocks_[record / kRecords].get() + record % kRecords * width_;
  }

  std::size_t width_;
  std::size_t size_ = 0;
  std::vector<std::unique_ptr<T[]>> blocks_;
};

}  // namespace quorate::explore
