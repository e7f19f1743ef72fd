#pragma once
// Receives the keys of a key space, in ascending order. Pair::ttl_s is the Unix time at which a key expires.

#include <span>

#include "base/result.h"
#include "ranges/store/request.h"

namespace quorate::range_cli {

class RangeClient;

class BackupSink {
 public:
  virtual ~BackupSink() = default;
  /// Called first, in a transactional key space.
  [[nodiscard]] virtual Status set_timestamp(ranges::mvcc::Timestamp timestamp) = 0;
  [[nodiscard]] virtual Status begin_range(ByteView start, bool is_manual_split) = 0;
  [[nodiscard]] virtual Status add(std::span<const ranges::Pair> pairs) = 0;
  // Only in a raw key space, where a range is read again after a failure.
  virtual void end_range() = 0;
  /// Drops everything after the last end_range().
  [[nodiscard]] virtual Status drop_open_range() = 0;
};

[[nodiscard]] Status read_key_space(RangeClient& client, BackupSink& sink);

}  // namespace quorate::range_cli
