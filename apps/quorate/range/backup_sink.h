#pragma once
// Receives the keys of a key space, in ascending order. Pair::ttl_s is the Unix time at which a key expires.

#include <chrono>
#include <span>

#include "base/result.h"
#include "ranges/store/request.h"

namespace quorate::range_cli {

class RangeClient;

/// The cluster's time, continued by the monotonic clock. The local wall clock may be wrong.
class ClusterTime {
 public:
  explicit ClusterTime(std::int64_t unix_ms)
      : epoch_(std::chrono::steady_clock::now() - std::chrono::milliseconds(unix_ms)) {}
  [[nodiscard]] std::uint64_t unix_seconds() const {
    return static_cast<std::uint64_t>((std::chrono::steady_clock::now() - epoch_) / std::chrono::seconds(1));
  }

 private:
  std::chrono::steady_clock::time_point epoch_;
};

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

[[nodiscard]] Status read_key_space(RangeClient& client, ClusterTime time, BackupSink& sink);

}  // namespace quorate::range_cli
