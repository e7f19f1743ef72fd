#pragma once
// A queue that allocates no memory until it is used. (An empty std::deque of libstdc++ takes 576 bytes.) A node may
// have thousands of idle groups with a dozen queues each, and the explorer keeps millions of queues.
//
// A popped element's resources are released at once, and copying a queue does not copy popped elements.
// pop_front() takes amortized constant time. Any modification invalidates iterators. Not thread-safe.

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <utility>
#include <vector>

#include "base/assert.h"

namespace quorate {

template <class T>
class Fifo {
 public:
  using value_type = T;
  using iterator = typename std::vector<T>::iterator;
  using const_iterator = typename std::vector<T>::const_iterator;

  Fifo() = default;
  ~Fifo() = default;
  Fifo(const Fifo& other) : items_(other.begin(), other.end()) {}
  Fifo(Fifo&& other) noexcept : items_(std::exchange(other.items_, {})), head_(std::exchange(other.head_, 0)) {}
  Fifo& operator=(Fifo other) noexcept {
    items_.swap(other.items_);
    std::swap(head_, other.head_);
    return *this;
  }

  [[nodiscard]] bool empty() const { return size() == 0; }
  [[nodiscard]] std::size_t size() const { return items_.size() - head_; }
  [[nodiscard]] iterator begin() { return items_.begin() + static_cast<std::ptrdiff_t>(head_); }
  [[nodiscard]] iterator end() { return items_.end(); }
  [[nodiscard]] const_iterator begin() const { return items_.begin() + static_cast<std::ptrdiff_t>(head_); }
  [[nodiscard]] const_iterator end() const { return items_.end(); }
  [[nodiscard]] auto rbegin() { return std::reverse_iterator(end()); }
  [[nodiscard]] auto rend() { return std::reverse_iterator(begin()); }
  [[nodiscard]] T& operator[](std::size_t at) { return items_[head_ + at]; }
  [[nodiscard]] const T& operator[](std::size_t at) const { return items_[head_ + at]; }
  [[nodiscard]] T& front() { return items_[checked_head()]; }
  [[nodiscard]] const T& front() const { return items_[checked_head()]; }
  [[nodiscard]] T& back() { return items_.back(); }
  [[nodiscard]] const T& back() const { return items_.back(); }

  void push_back(T item) { items_.push_back(std::move(item)); }
  void pop_front() {
    items_[checked_head()] = T();
    ++head_;
    if (head_ == items_.size()) {
      clear();
    } else if (head_ >= kMinPoppedToCompact && head_ >= size()) {
      compact();
    }
  }
  void pop_back() {
    QUORATE_ASSERT(!empty(), "the queue is not empty");
    items_.pop_back();
  }
  void clear() {
    items_.clear();
    head_ = 0;
  }
  /// Keeps the first `count` elements, and removes the others.
  void truncate(std::size_t count) {
    QUORATE_ASSERT(count <= size(), "the new size is not larger than the old one", count, size());
    items_.erase(begin() + static_cast<std::ptrdiff_t>(count), end());
  }
  template <class Is>
  std::size_t erase_if(const Is& is) {
    compact();
    return std::erase_if(items_, is);
  }

 private:
  static constexpr std::size_t kMinPoppedToCompact = 16;

  [[nodiscard]] std::size_t checked_head() const {
    QUORATE_ASSERT(!empty(), "the queue is not empty");
    return head_;
  }
  void compact() {
    items_.erase(items_.begin(), begin());
    head_ = 0;
  }

  std::vector<T> items_;
  std::size_t head_ = 0;  ///< the number of already popped elements at the front of items_
};

}  // namespace quorate
