#pragma once
// A vector whose elements never move. An element is found with a shift and a mask; in a std::deque that takes a
// division.
//
// Invariant: references stay valid as long as the vector.
// Owned by the table of nodes.

#include <cstddef>
#include <memory>
#include <vector>

namespace quorate::zookeeper::tree {

template <class Element>
class ChunkedVector {
 public:
  explicit ChunkedVector(std::size_t size) {
    while (size_ < size) {
      grow();
    }
  }

  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] Element& operator[](std::size_t index) { return chunks_[index / kChunk][index % kChunk]; }
  [[nodiscard]] const Element& operator[](std::size_t index) const { return chunks_[index / kChunk][index % kChunk]; }
  /// Adds an element with its default value.
  void grow() {
    if (size_ % kChunk == 0) {
      chunks_.push_back(std::make_unique<Element[]>(kChunk));
    }
    ++size_;
  }

 private:
  static constexpr std::size_t kChunk = 512;

  std::vector<std::unique_ptr<Element[]>> chunks_;
  std::size_t size_ = 0;
};

}  // namespace quorate::zookeeper::tree
