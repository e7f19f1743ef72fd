#include "zookeeper/api/frame_writer.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"

namespace quorate::zookeeper {

void FrameWriter::add_response(const ReplyHeader& header, const Buffer& body, std::size_t more) {
  constexpr std::size_t kMaxReservedBytes = 4096;
  constexpr std::size_t kPrefixBytes = sizeof(std::int32_t) + ReplyHeader::kBytes;
  QUORATE_ASSERT(body.size() <= INT32_MAX - ReplyHeader::kBytes, "the length fits into its field", body.size());
  if (small_.size() == 0) {
    const std::size_t bytes = kPrefixBytes + (body.size() < kCopyBelow ? body.size() : 0);
    small_.reserve(std::min(bytes * (more + 1), kMaxReservedBytes));
  }
  small_.integers(static_cast<std::int32_t>(ReplyHeader::kBytes + body.size()), header.xid, header.zxid,
                  std::to_underlying(header.error));
  size_bytes_ += kPrefixBytes;
  add_bytes(body);
}

void FrameWriter::add_bytes(const Buffer& bytes) {
  size_bytes_ += bytes.size();
  if (bytes.size() >= kCopyBelow) {
    chunks_.push_back(Buffer::copy_of(small_.take()));
    chunks_.push_back(bytes);
    return;
  }
  small_.encoded(bytes.view());
  if (small_.size() >= kBlockBytes) {
    chunks_.push_back(Buffer::copy_of(small_.take()));  // without its spare capacity
  }
}

void FrameWriter::end_chunks() {
  QUORATE_ASSERT(small_.size() <= size_bytes_, "all collected bytes are counted", size_bytes_);
  if (std::exchange(size_bytes_, 0) > 0) {
    chunks_.push_back(Buffer::adopt(small_.take()));
  }
}

void FrameWriter::write_to(rpc::Output& output) {
  end_chunks();
  if (!chunks_.empty()) {
    output.write(chunks_);
    chunks_.clear();
  }
}

std::vector<Buffer> FrameWriter::take() {
  end_chunks();
  return std::exchange(chunks_, {});
}

}  // namespace quorate::zookeeper
