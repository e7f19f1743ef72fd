#include "wal/unreadable_blocks.h"

#include <algorithm>

namespace quorate::wal {
namespace {

constexpr char kFiller = '\xFF';

}  // namespace

Result<std::string> UnreadableBlocks::read_around(env::File& file, std::uint64_t size) {
  if (!overlap(0, size)) {
    Result<std::string> whole = file.read(0, static_cast<std::size_t>(size));
    if (whole || whole.error().code != ErrorCode::corrupt) {
      return whole;
    }
  }
  std::string bytes;
  for (std::uint64_t offset = 0; offset < size; offset += env::kFileBlockBytes) {
    const auto count = static_cast<std::size_t>(std::min(env::kFileBlockBytes, size - offset));
    if (!offsets_.contains(offset)) {
      const Result<std::string> block = file.read(offset, count);
      if (block) {
        bytes += *block;
        continue;
      }
      if (block.error().code != ErrorCode::corrupt) {
        return block;
      }
      reason_ = block.error().text;
      offsets_.insert(offset);
    }
    if (offsets_.size() > kMaxBlocks) {
      return fail(ErrorCode::corrupt, reason_ + ", in more than " + std::to_string(kMaxBlocks) + " blocks",
                  "check the device and its connection. If it has failed, replace this member");
    }
    bytes.append(count, kFiller);
  }
  return bytes;
}

bool UnreadableBlocks::overlap(std::uint64_t from, std::uint64_t to) const {
  const auto first = offsets_.lower_bound(from - (from % env::kFileBlockBytes));
  return from < to && first != offsets_.end() && *first < to;
}

std::string UnreadableBlocks::text() const {
  const std::string count = offsets_.size() == 1 ? "a block is" : std::to_string(offsets_.size()) + " blocks are";
  return "offset " + std::to_string(*offsets_.begin()) + ": " + count + " unreadable (" + reason_ + ")";
}

}  // namespace quorate::wal
