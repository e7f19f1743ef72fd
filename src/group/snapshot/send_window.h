#pragma once
// The chunks of one snapshot that the sender has read, and that the receiver has not acknowledged. Compresses them off
// the loop (docs/internals/design/storage.md#compression).
//
// Invariants:
// 1. Chunks are numbered from 0, without gaps.
// 2. A chunk travels compressed only if that makes it clearly smaller.
// Owned by a session of the sender, on the node's loop.

#include <cstdint>
#include <deque>
#include <vector>

#include "env/compressor.h"
#include "group/snapshot/message.h"

namespace quorate::group {

class SendWindow {
 public:
  struct Chunk {
    std::vector<Buffer> parts;  ///< the encoded message
    std::size_t plain_bytes = 0;
    std::size_t wire_bytes = 0;
    env::Compressor::Job job{};  ///< set while it is being compressed
  };

  /// `on_ready` is called when the compression of a chunk has ended.
  SendWindow(SnapshotSession session, Callback<> on_ready) : session_(session), on_ready_(on_ready) {}
  SendWindow(const SendWindow&) = delete;
  SendWindow& operator=(const SendWindow&) = delete;

  /// Compresses the chunks that it holds, and all later ones. Call it at most once, before any chunk is sent.
  void compress_with(env::Compressor& compressor);
  /// Adds the chunk with the number end().
  void add(const SnapshotChunk& chunk);
  /// Frees the chunks below `number`.
  void acknowledge(std::uint64_t number);

  /// Null if the chunk has not been read yet, or is being compressed.
  [[nodiscard]] const Chunk* find_ready(std::uint64_t number) const;
  [[nodiscard]] std::uint64_t first() const { return first_; }
  [[nodiscard]] std::uint64_t end() const { return first_ + chunks_.size(); }
  [[nodiscard]] std::size_t size() const { return chunks_.size(); }
  /// The size of all its chunks before compression.
  [[nodiscard]] std::size_t plain_bytes() const { return plain_bytes_; }
  /// The bytes of records per byte on the wire, in the last chunk that was tried. At least 1.
  [[nodiscard]] std::size_t compression_ratio() const { return compression_ratio_; }

 private:
  [[nodiscard]] Chunk& at(std::uint64_t number) { return chunks_[static_cast<std::size_t>(number - first_)]; }
  void try_to_compress(std::uint64_t number);
  void on_compressed(std::uint64_t number, Result<Buffer> compressed);

  const SnapshotSession session_;
  const Callback<> on_ready_;
  env::Compressor* compressor_ = nullptr;
  std::deque<Chunk> chunks_;
  std::uint64_t first_ = 0;
  std::size_t plain_bytes_ = 0;
  bool is_incompressible_ = false;  ///< the last chunk that was tried did not shrink enough
  std::size_t compression_ratio_ = 1;
};

}  // namespace quorate::group
