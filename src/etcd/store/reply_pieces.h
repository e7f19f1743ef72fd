#pragma once
// A large response whose pieces are all in memory. Joining them would hold the loop, so they are sent one by one.
//
// Owned by the sender of the response, on the loop.

#include <cstdint>
#include <deque>
#include <utility>
#include <vector>

#include "group/machine/long_reply.h"

namespace quorate::kv {

class ReplyPieces final : public state::LongReply {
 public:
  explicit ReplyPieces(std::vector<Buffer> pieces) {
    for (Buffer& piece : pieces) {
      add(std::move(piece));
    }
  }
  void add(Buffer piece) {
    size_bytes_ += piece.size();
    held_bytes_ += piece.size();
    if (!piece.empty()) {
      pieces_.push_back(std::move(piece));
    }
  }

  [[nodiscard]] std::uint64_t size_bytes() const override { return size_bytes_; }
  [[nodiscard]] std::uint64_t held_bytes() const override { return held_bytes_; }
  [[nodiscard]] state::Execution read(Buffer& piece, Callback<> /*ready*/) override {
    piece = std::move(pieces_.front());
    pieces_.pop_front();
    held_bytes_ -= piece.size();
    return state::Execution::done;
  }
  [[nodiscard]] bool is_lost() const override { return false; }

 private:
  std::deque<Buffer> pieces_;
  std::uint64_t size_bytes_ = 0;
  std::uint64_t held_bytes_ = 0;
};

}  // namespace quorate::kv
