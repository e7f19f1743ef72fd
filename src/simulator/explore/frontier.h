#pragma once
// The states that are not expanded yet, lowest rank first. Owned by a search.

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "simulator/explore/block_array.h"
#include "simulator/explore/state.h"

namespace quorate::explore {

class Frontier {
 public:
  explicit Frontier(std::size_t nodes) : nodes_(nodes) {}

  void push(const State& state, std::uint32_t number, std::size_t rank) {
    while (rank >= ranks_.size()) {
      ranks_.emplace_back(State::words_of(nodes_) + 1);
    }
    lowest_ = rank < lowest_ ? rank : lowest_;
    std::uint32_t* words = ranks_[rank].append();
    *words = number;
    state.pack(nodes_, std::span(words + 1, State::words_of(nodes_)));
    ++size_;
  }

  /// Removes a state of the lowest rank. Returns false if the frontier is empty.
  bool pop(State& state, std::uint32_t& number) {
    while (lowest_ < ranks_.size() && ranks_[lowest_].size() == 0) {
      // Frees the exhausted rank's last block.
      ranks_[lowest_++] = BlockArray<std::uint32_t>(State::words_of(nodes_) + 1);
    }
    if (lowest_ == ranks_.size()) {
      return false;
    }
    BlockArray<std::uint32_t>& rank = ranks_[lowest_];
    const std::uint32_t* words = rank[rank.size() - 1];
    number = *words;
    state.unpack(nodes_, std::span(words + 1, State::words_of(nodes_)));
    rank.drop_last();
    --size_;
    return true;
  }

  [[nodiscard]] std::size_t size() const { return size_; }
  /// A lower bound on the ranks of all states in the frontier.
  [[nodiscard]] std::size_t lowest_rank() const { return lowest_; }

 private:
  std::size_t nodes_;
  std::size_t lowest_ = 0;
  std::size_t size_ = 0;
  /// One stack of states for each rank (search priority). A record holds a state's number, then the packed state.
  std::vector<BlockArray<std::uint32_t>> ranks_;
};

}  // namespace quorate::explore
