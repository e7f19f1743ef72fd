#pragma once
// The chunks of one snapshot that have arrived, and that the receiver has not stored. Decompresses them off the loop.
//
// Invariants:
// 1. Chunks leave in the order of their numbers, from 0 and without gaps, whether they came compressed or not.
// 2. It holds at most `max_chunks`, and expands only the first. So a sender can make it take at most
//    kMaxExpandedChunkBytes more than it has sent.
// Owned by the receiver, on the node's loop.

#include <cstdint>
#include <deque>
#include <optional>
#include <variant>

#include "env/compressor.h"
#include "group/snapshot/message.h"

namespace quorate::group {

class ReceiveWindow {
 public:
  using Arrival = std::variant<SnapshotChunk, CompressedChunk>;

  /// `compressor` may be null. `on_ready` is called when a decompression has ended, and may destroy this window.
  ReceiveWindow(env::Compressor* compressor, std::size_t max_chunks, Callback<> on_ready)
      : compressor_(compressor), max_chunks_(max_chunks), on_ready_(on_ready) {}
  ReceiveWindow(const ReceiveWindow&) = delete;
  ReceiveWindow& operator=(const ReceiveWindow&) = delete;

  /// False if the chunk is a duplicate, follows a lost one, or is beyond the window.
  [[nodiscard]] bool add(Arrival chunk);
  /// The next chunk, if it is ready. After an error, the transfer cannot continue.
  [[nodiscard]] Result<std::optional<SnapshotChunk>> take();

  /// The number of chunks that were taken.
  [[nodiscard]] std::uint64_t next() const { return next_; }
  /// The number of chunks that were added.
  [[nodiscard]] std::uint64_t end() const { return next_ + chunks_.size(); }
  /// The size of all added chunks as they arrived, without their headers.
  [[nodiscard]] std::uint64_t wire_bytes() const { return wire_bytes_; }

 private:
  void expand_first();
  void on_expanded(std::uint64_t, Result<Buffer> bytes);
  [[nodiscard]] Status replace_first(const Result<Buffer>& bytes);

  env::Compressor* const compressor_;
  const std::size_t max_chunks_;
  const Callback<> on_ready_;
  std::deque<Arrival> chunks_;
  std::uint64_t next_ = 0;
  std::uint64_t wire_bytes_ = 0;
  env::Compressor::Job job_;  ///< set while the first chunk is being expanded
  Status status_;
};

}  // namespace quorate::group
