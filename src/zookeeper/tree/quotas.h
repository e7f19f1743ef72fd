#pragma once
// Quotas of subtrees. Their limits are ordinary nodes below /zookeeper/quota.
//
// Invariant: a quota counts everything from its own node down, so that it has the same count after a restart. Only the
// nearest quota limits a node.
// Owned by the tree, which tells it about every change.

#include <cstdint>
#include <map>
#include <string>

#include "base/bytes.h"

namespace quorate::zookeeper::tree {

/// How many nodes, and how many bytes of data.
struct Usage {
  std::int64_t count = 0;
  std::int64_t bytes = 0;
};

/// A limit of -1 means no limit.
struct QuotaLimits {
  Usage hard{-1, -1};
  Usage soft{-1, -1};  ///< exceeding these limits is only logged
  /// Reads "count=5,bytes=-1=;byteHardLimit=100;countHardLimit=-1". Unknown keys are ignored.
  [[nodiscard]] static QuotaLimits parse(ByteView text);
};

/// A subtree that has passed a soft limit.
struct ExceededQuota {
  std::string path;
  Usage usage;
  Usage limit;  ///< -1: none
};

class Quotas {
 public:
  struct Quota {
    QuotaLimits limits;
    Usage usage;

    [[nodiscard]] bool is_above_soft_limit() const {
      return (limits.soft.count >= 0 && usage.count > limits.soft.count) ||
             (limits.soft.bytes >= 0 && usage.bytes > limits.soft.bytes);
    }
  };

  /// The path whose quota has its limits in the node `path`; empty: `path` is not a node with limits. /zookeeper has no
  /// quota.
  [[nodiscard]] static ByteView target_of_limits(ByteView path);
  [[nodiscard]] static ByteView target_of_usage(ByteView path);
  [[nodiscard]] static std::string usage_path(ByteView target);
  [[nodiscard]] static std::string usage_text(const Usage& usage);

  [[nodiscard]] bool empty() const { return quotas_.empty(); }
  [[nodiscard]] const std::map<std::string, Quota, std::less<>>& all() const { return quotas_; }
  [[nodiscard]] Quota* find(ByteView target);
  /// The quota of `path` itself or of the nearest node above it; null: none.
  [[nodiscard]] std::pair<const std::string, Quota>* nearest(ByteView path);
  Quota& add(ByteView target) { return quotas_[std::string(target)]; }
  void remove(ByteView target) { quotas_.erase(std::string(target)); }
  void clear() { quotas_.clear(); }

 private:
  std::map<std::string, Quota, std::less<>> quotas_;
};

}  // namespace quorate::zookeeper::tree
