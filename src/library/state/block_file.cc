#include "library/state/block_file.h"

#include <algorithm>
#include <utility>

#include "codec/crc32c.h"
#include "codec/endian.h"
#include "codec/reader.h"

namespace quorate::library {
namespace {

constexpr std::size_t kBlockHeadBytes = 8;  // the size and the checksum
constexpr std::uint64_t kSyncStepBytes = 4U << 20;

std::uint32_t sum_of_block(ByteView head, ByteView content, std::uint32_t before) {
  return codec::crc32c(content, codec::crc32c(head.substr(0, 4), before));
}

}  // namespace

Status FileAppender::append(ByteView bytes) {
  QUORATE_TRY(file_->write(size_, bytes));
  const std::uint64_t before = std::exchange(size_, size_ + bytes.size());
  return before / kSyncStepBytes == size_ / kSyncStepBytes ? Status() : sync();
}

BlockWriter::BlockWriter(std::unique_ptr<env::File> file, std::size_t block_bytes,
                         const std::atomic<bool>& is_cancelled)
    : file_(std::move(file)),
      is_cancelled_(is_cancelled),
      block_(kBlockHeadBytes + std::clamp<std::size_t>(block_bytes, 1, kMaxBlockBytes), '\0') {
  setp(block_.data() + kBlockHeadBytes, block_.data() + block_.size());
}

void BlockWriter::write_block() {
  const ByteView content(pbase(), pptr());
  codec::store(block_.data(), static_cast<std::uint32_t>(content.size()));
  sum_ = sum_of_block(block_, content, sum_);
  codec::store(block_.data() + 4, sum_);
  if (status_) {
    status_ =
        is_cancelled_ ? fail(ErrorCode::io, "the node has stopped") : file_.append(ByteView(block_.data(), pptr()));
  }
  setp(pbase(), epptr());
}

BlockWriter::int_type BlockWriter::overflow(int_type next) {
  if (pptr() != pbase()) {
    write_block();
  }
  if (!status_) {
    return traits_type::eof();
  }
  return next == traits_type::eof() ? traits_type::not_eof(next) : sputc(traits_type::to_char_type(next));
}

Status BlockWriter::finish() {
  overflow(traits_type::eof());
  write_block();
  QUORATE_TRY(status_);
  return file_.sync();
}

Status BlockReader::read_block() {
  const auto damaged = [this](std::string_view what) {
    return fail(ErrorCode::corrupt,
                "'" + name_ + "' is damaged: the block at byte " + std::to_string(offset_) + " " + std::string(what));
  };
  const Result<std::string> head = file_->read(offset_, kBlockHeadBytes);
  QUORATE_TRY(head);
  codec::Reader fields(*head);
  const std::uint32_t size = fields.u32();
  const std::uint32_t sum = fields.u32();
  if (!fields.ok() || size > kMaxBlockBytes) {
    return damaged(fields.ok() ? "has a wrong size" : "is missing");
  }
  const Result<std::string> content = file_->read(offset_ + kBlockHeadBytes, size);
  QUORATE_TRY(content);
  if (content->size() != size || sum_of_block(*head, *content, sum_) != sum) {
    return damaged("has a wrong checksum");
  }
  sum_ = sum;
  offset_ += kBlockHeadBytes + size;
  is_at_end_ = size == 0;
  const char last = block_.empty() ? '\0' : block_.back();
  block_.assign(1, last).append(*content);
  setg(block_.data(), block_.data() + 1, block_.data() + block_.size());
  return {};
}

BlockReader::int_type BlockReader::underflow() {
  if (status_ && !is_at_end_) {
    status_ = read_block();
  }
  return status_ && !is_at_end_ ? traits_type::to_int_type(*gptr()) : traits_type::eof();
}

/// Reads `size` bytes. The result grows block by block, because `size` may come from an untrusted file.
std::string BlockReader::read(std::size_t size) {
  std::string bytes;
  while (bytes.size() < size && sgetc() != traits_type::eof()) {
    const std::size_t count = std::min(size - bytes.size(), static_cast<std::size_t>(egptr() - gptr()));
    bytes.append(gptr(), count);
    gbump(static_cast<int>(count));
  }
  return bytes;
}

Status BlockReader::finish() {
  while (underflow() != traits_type::eof()) {
  }
  return status_;
}

}  // namespace quorate::library
