#pragma once
// One file of ZooKeeper's transaction log: log.N, where N is the zxid of its first transaction.
//
// Invariant: damage is reported as an error, and is never mistaken for the end of the file. An incomplete last entry
// does not count as damage: ZooKeeper stopped while writing it, and never acknowledged it. Only one entry is in memory.
// docs/internals/formats/zookeeper_files.md describes the format. Used as a local variable.

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "base/bytes.h"
#include "base/result.h"
#include "zookeeper/tree/replay.h"

namespace quorate::zookeeper::files {

class LogFile {
 public:
  /// Returns `size` bytes from `offset` on, or fewer at the end of the file.
  using Read = std::function<Result<std::string>(std::uint64_t offset, std::size_t size)>;

  explicit LogFile(Read read) : read_(std::move(read)) {}

  /// Returns the next transaction, which is valid until the next call, or nullopt at the end of the file. A `corrupt`
  /// error includes the offset.
  [[nodiscard]] Result<std::optional<tree::Transaction>> next();
  /// The offset of the last transaction that next() returned.
  [[nodiscard]] std::uint64_t offset() const { return begin_; }

 private:
  [[nodiscard]] Result<bool> has_only_zeros_from(std::uint64_t offset) const;
  /// Fails unless the rest of the file can be a torn last write.
  [[nodiscard]] Status check_end() const;
  [[nodiscard]] std::unexpected<Error> damaged(const std::string& what) const;

  Read read_;
  std::string entry_;
  std::uint64_t begin_ = 0;
  std::uint64_t next_ = 0;
};

}  // namespace quorate::zookeeper::files
