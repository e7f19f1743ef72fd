#pragma once
// The blocks of one file that the device cannot read, and the read that finds them.
//
// Invariant: a block that was unreadable once stays so for this object. All steps of a recovery then see the same file.
// Owned by the SegmentFile.

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>

#include "base/result.h"
#include "env/files.h"

namespace quorate::wal {

class UnreadableBlocks {
 public:
  /// With more of them in one file, the device counts as dead. Each failed read may take seconds.
  static constexpr std::size_t kMaxBlocks = 1024;

  /// Reads the first `size` bytes of `file`, and notes its unreadable blocks. These are filled with bytes other than
  /// zero, because zeros mark the end of the log. Blocking. ErrorCode::corrupt: there are more than kMaxBlocks.
  [[nodiscard]] Result<std::string> read_around(env::File& file, std::uint64_t size);

  [[nodiscard]] bool empty() const { return offsets_.empty(); }
  /// True if any byte with from <= offset < to is unreadable.
  [[nodiscard]] bool overlap(std::uint64_t from, std::uint64_t to) const;
  /// For the operator: the first offset, the number of blocks, and the system's reason. Only if not empty().
  [[nodiscard]] std::string text() const;

 private:
  std::set<std::uint64_t> offsets_;
  std::string reason_;
};

}  // namespace quorate::wal
