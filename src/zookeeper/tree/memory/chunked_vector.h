#pragma once
// A vector whose elements never move. Indexing takes a shift and a mask, whereas std::deque needs a division.
//
// Invariant: references stay valid for the lifetime of the vector.
// Owned by the node table.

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
  /// Appends a default-constructed element.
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
