#include "group/snapshot/send_window.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/total_size.h"

namespace quorate::group {
namespace {

/// While the records are incompressible, only one in this many chunks is tried.
constexpr std::uint64_t kChunksPerSample = 16;

/// A smaller saving is not worth the receiver's work.
bool is_clearly_smaller(std::size_t compressed_bytes, std::size_t plain_bytes) {
  return compressed_bytes < plain_bytes - plain_bytes / 8;
}

}  // namespace

void SendWindow::compress_with(env::Compressor& compressor) {
  compressor_ = &compressor;
  for (std::uint64_t number = first_; number < end(); ++number) {
    try_to_compress(number);
  }
}

void SendWindow::add(const SnapshotChunk& chunk) {
  QUORATE_ASSERT(chunk.number == end(), "chunks are numbered without gaps", chunk.number, end());
  std::vector<Buffer> parts = encode_snapshot_message(chunk);
  const std::size_t bytes = total_size(parts);
  chunks_.push_back({.parts = std::move(parts), .plain_bytes = bytes, .wire_bytes = bytes});
  plain_bytes_ += bytes;
  try_to_compress(chunk.number);
}

void SendWindow::acknowledge(std::uint64_t number) {
  for (; first_ < number; ++first_) {
    plain_bytes_ -= chunks_.front().plain_bytes;
    chunks_.pop_front();
  }
}

const SendWindow::Chunk* SendWindow::find_ready(std::uint64_t number) const {
  if (number >= end()) {
    return nullptr;
  }
  const Chunk& chunk = chunks_[static_cast<std::size_t>(number - first_)];
  return chunk.job == nullptr ? &chunk : nullptr;
}

void SendWindow::try_to_compress(std::uint64_t number) {
  Chunk& chunk = at(number);
  const bool is_worth_trying = !is_incompressible_ || number % kChunksPerSample == 0;
  if (compressor_ != nullptr && is_worth_trying && chunk.plain_bytes <= kMaxExpandedChunkBytes) {
    chunk.job = compressor_->compress(chunk.parts, env::Compressor::Done::to<&SendWindow::on_compressed>(this, number));
  }
}

void SendWindow::on_compressed(std::uint64_t number, Result<Buffer> compressed) {
  Chunk& chunk = at(number);
  chunk.job.reset();
  is_incompressible_ = !compressed || !is_clearly_smaller(compressed->size(), chunk.plain_bytes);
  if (!is_incompressible_) {
    chunk.parts = encode_snapshot_message(CompressedChunk{
        .session = session_, .number = number, .plain_bytes = chunk.plain_bytes, .bytes = std::move(*compressed)});
    chunk.wire_bytes = total_size(chunk.parts);
  }
  compression_ratio_ = std::max<std::size_t>(chunk.plain_bytes / chunk.wire_bytes, 1);
  on_ready_();
}

}  // namespace quorate::group
