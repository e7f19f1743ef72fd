#include "zookeeper/api/frame_reader.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "zookeeper/tree/jute.h"

namespace quorate::zookeeper {
namespace {

constexpr std::size_t kLengthBytes = 4;
// Frames below this size are copied, which is cheaper than keeping their whole receive buffer alive.
constexpr std::size_t kShareFrom = 4096;

}  // namespace

void FrameReader::add(Buffer bytes) {
  if (!bytes.empty()) {
    held_bytes_ += bytes.size();
    chunks_.push_back(std::move(bytes));
  }
}

void FrameReader::drop(std::size_t size) {
  taken_of_front_ += size;
  if (taken_of_front_ == chunks_.front().size()) {
    chunks_.pop_front();
    taken_of_front_ = 0;
  }
}

std::optional<Buffer> FrameReader::next(std::size_t max_bytes) {
  while (!refused_length_) {
    const ByteView begin = partial_.empty() && !chunks_.empty() ? front() : ByteView(partial_);
    std::size_t wanted = kLengthBytes;
    if (begin.size() >= kLengthBytes) {
      const std::int32_t length = tree::JuteReader(begin).int32();
      if (length < 0 || static_cast<std::size_t>(length) > max_bytes) {
        refused_length_ = length;
        break;
      }
      wanted += static_cast<std::size_t>(length);
      if (begin.size() >= wanted) {
        return take(wanted);
      }
    }
    if (chunks_.empty()) {
      break;
    }
    const std::size_t size = std::min(wanted - partial_.size(), front().size());
    if (const std::size_t arrived = partial_.size() + size; arrived > partial_.capacity()) {
      std::string larger;  // reserve() on `partial_` would at least double it
      larger.reserve(std::min(wanted, 2 * arrived));
      partial_.swap(larger.append(partial_));
    }
    partial_.append(front().substr(0, size));
    drop(size);
  }
  return std::nullopt;
}

std::size_t FrameReader::next_length() const {
  if (held_bytes_ < kLengthBytes) {
    return 0;
  }
  const auto length_in = [](ByteView bytes) { return static_cast<std::uint32_t>(tree::JuteReader(bytes).int32()); };
  const ByteView begin = partial_.empty() ? front() : ByteView(partial_);
  return begin.size() >= kLengthBytes ? length_in(begin) : length_in(peek(kLengthBytes));
}

std::optional<std::int32_t> FrameReader::incomplete_length() const {
  // If `chunks_` is not empty, it may still hold complete frames.
  const bool has_length = chunks_.empty() && partial_.size() >= kLengthBytes;
  return has_length ? std::optional(tree::JuteReader(partial_).int32()) : std::nullopt;
}

std::string FrameReader::peek(std::size_t size) const {
  std::string bytes = partial_;
  for (std::size_t i = 0; i < chunks_.size() && bytes.size() < size; ++i) {
    bytes += chunks_[i].view().substr(i == 0 ? taken_of_front_ : 0);
  }
  bytes.resize(std::min(bytes.size(), size));
  return bytes;
}

Buffer FrameReader::take(std::size_t size) {
  QUORATE_ASSERT(size <= held_bytes_ && (partial_.empty() || partial_.size() == size),
                 "the frame has arrived, and nothing after it was copied", size, held_bytes_, partial_.size());
  held_bytes_ -= size;
  if (!partial_.empty()) {
    return Buffer::adopt(std::exchange(partial_, {})).slice(kLengthBytes, size - kLengthBytes);
  }
  const ByteView inside = front().substr(kLengthBytes, size - kLengthBytes);
  Buffer frame = inside.size() < kShareFrom ? Buffer::copy_of(inside) : chunks_.front().slice_of(inside);
  drop(size);
  return frame;
}

}  // namespace quorate::zookeeper
