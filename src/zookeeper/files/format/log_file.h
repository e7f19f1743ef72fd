#pragma once
// One file of ZooKeeper's transaction log: log.N, where N is the zxid of its first transaction.
//
// Invariant: damage is reported as an error, and is never mistaken for the end of the file. An incomplete last entry
// does not count as damage: ZooKeeper stopped while writing it, and never acknowledged it.
// docs/internals/formats/zookeeper_files.md describes the format. Used as a local variable.

#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/result.h"
#include "zookeeper/tree/replay.h"

namespace quorate::zookeeper::files {

class LogFile {
 public:
  /// `bytes` is the file's content. It must outlive this object and the transactions that next() returns.
  explicit LogFile(ByteView bytes) : bytes_(bytes) {}

  /// Returns the next transaction, or nullopt at the end of the file. A `corrupt` error includes the offset.
  [[nodiscard]] Result<std::optional<tree::Transaction>> next();
  /// The offset of the last transaction that next() returned.
  [[nodiscard]] std::size_t offset() const { return begin_; }

 private:
  [[nodiscard]] std::unexpected<Error> damaged(const char* what) const;

  ByteView bytes_;
  std::size_t begin_ = 0;
  std::size_t next_ = 0;
};

}  // namespace quorate::zookeeper::files
