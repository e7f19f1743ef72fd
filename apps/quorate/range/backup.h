#pragma once
// Reads a key space from a running cluster, for `quorate backup`. Blocking.

#include <chrono>

#include "base/result.h"
#include "ranges/backup/adapter.h"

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

[[nodiscard]] Status read_key_space(RangeClient& client, ClusterTime time, ranges::BackupSink& sink);

}  // namespace quorate::range_cli
