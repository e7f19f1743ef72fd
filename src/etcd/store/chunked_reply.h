#pragma once
// A large response whose chunks are all in memory. Joining them would block the loop, so they are sent one by one.
//
// Owned by the sender of the response, on the loop.

#include <cstdint>
#include <deque>
#include <utility>
#include <vector>

#include "group/state_machine/streamed_reply.h"

namespace quorate::etcd::store {

class ChunkedReply final : public group::StreamedReply {
 public:
  explicit ChunkedReply(std::vector<Buffer> chunks) {
    for (Buffer& chunk : chunks) {
      add(std::move(chunk));
    }
  }
  void add(Buffer chunk) {
    size_bytes_ += chunk.size();
    held_bytes_ += chunk.size();
    if (!chunk.empty()) {
      chunks_.push_back(std::move(chunk));
    }
  }

  [[nodiscard]] std::uint64_t size_bytes() const override { return size_bytes_; }
  [[nodiscard]] std::uint64_t held_bytes() const override { return held_bytes_; }
  [[nodiscard]] group::WorkStatus read(Buffer& chunk, Callback<> /*ready*/) override {
    chunk = std::move(chunks_.front());
    chunks_.pop_front();
    held_bytes_ -= chunk.size();
    return group::WorkStatus::done;
  }
  [[nodiscard]] bool is_lost() const override { return false; }

 private:
  std::deque<Buffer> chunks_;
  std::uint64_t size_bytes_ = 0;
  std::uint64_t held_bytes_ = 0;
};

}  // namespace quorate::etcd::store
