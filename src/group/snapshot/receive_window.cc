#include "group/snapshot/receive_window.h"

#include <string>
#include <utility>

#include "base/assert.h"

namespace quorate::group {

bool ReceiveWindow::add(Arrival chunk) {
  const std::uint64_t number = std::visit([](const auto& one) { return one.number; }, chunk);
  if (number != end() || chunks_.size() >= max_chunks_) {
    return false;
  }
  wire_bytes_ += std::visit([](const auto& one) { return one.bytes.size(); }, chunk);
  chunks_.push_back(std::move(chunk));
  expand_first();
  return true;
}

Result<std::optional<SnapshotChunk>> ReceiveWindow::take() {
  QUORATE_TRY(status_);
  if (chunks_.empty() || job_ != nullptr) {
    return std::nullopt;
  }
  SnapshotChunk chunk = std::get<SnapshotChunk>(std::move(chunks_.front()));
  QUORATE_ASSERT(chunk.number == next_, "chunks leave in order, without gaps", chunk.number, next_);
  chunks_.pop_front();
  ++next_;
  expand_first();  // runs while the caller stores this chunk
  return chunk;
}

void ReceiveWindow::expand_first() {
  if (chunks_.empty() || job_ != nullptr || !std::holds_alternative<CompressedChunk>(chunks_.front())) {
    return;
  }
  if (compressor_ == nullptr) {
    status_ = fail(ErrorCode::corrupt, "a chunk is compressed, although this member did not ask for that");
    return;
  }
  const auto& first = std::get<CompressedChunk>(chunks_.front());
  job_ = compressor_->decompress(first.bytes, first.plain_bytes,
                                 env::Compressor::Done::to<&ReceiveWindow::on_expanded>(this));
}

void ReceiveWindow::on_expanded(std::uint64_t, Result<Buffer> bytes) {
  job_.reset();
  status_ = replace_first(bytes);
  on_ready_();
}

Status ReceiveWindow::replace_first(const Result<Buffer>& bytes) {
  QUORATE_TRY(bytes);
  const SnapshotSession session = std::get<CompressedChunk>(chunks_.front()).session;
  std::optional<SnapshotMessage> content = decode_snapshot_message(*bytes);
  SnapshotChunk* const chunk = content ? std::get_if<SnapshotChunk>(&*content) : nullptr;
  if (chunk == nullptr || chunk->session != session || chunk->number != next_) {
    return fail(ErrorCode::corrupt, "chunk " + std::to_string(next_) + " is damaged after decompression");
  }
  chunks_.front() = std::move(*chunk);
  return {};
}

}  // namespace quorate::group
