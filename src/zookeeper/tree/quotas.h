#pragma once
// Quotas of subtrees. Their limits are stored in ordinary nodes below /zookeeper/quota.
//
// Invariant: a quota's usage covers its whole subtree, so that recounting after a restart gives the same result. For a
// given node, only the nearest quota is enforced.
// Owned by the tree, which notifies it of every change.

#include <cstdint>
#include <map>
#include <string>

#include "base/bytes.h"

namespace quorate::zookeeper::tree {

/// The node count and data size of a subtree.
struct Usage {
  std::int64_t count = 0;
  std::int64_t bytes = 0;
};

/// A limit of -1 means no limit.
struct QuotaLimits {
  Usage hard{-1, -1};
  Usage soft{-1, -1};  ///< exceeding these limits is only logged
  /// Parses "count=5,bytes=-1=;byteHardLimit=100;countHardLimit=-1". Unknown keys are ignored.
  [[nodiscard]] static QuotaLimits parse(ByteView text);
};

/// A subtree that has exceeded a soft limit.
struct ExceededQuota {
  std::string path;
  Usage usage;
  Usage limit;  ///< the soft limits; -1 in a field means no limit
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

  /// If `path` is a limits node, returns the path that its quota applies to; otherwise empty. /zookeeper cannot have a
  /// quota.
  [[nodiscard]] static ByteView target_of_limits(ByteView path);
  [[nodiscard]] static ByteView target_of_usage(ByteView path);
  [[nodiscard]] static std::string usage_path(ByteView target);
  [[nodiscard]] static std::string usage_text(const Usage& usage);

  [[nodiscard]] bool empty() const { return quotas_.empty(); }
  [[nodiscard]] const std::map<std::string, Quota, std::less<>>& all() const { return quotas_; }
  [[nodiscard]] Quota* find(ByteView target);
  /// The quota of `path` itself or of its nearest ancestor that has one; null if there is none.
  [[nodiscard]] std::pair<const std::string, Quota>* nearest(ByteView path);
  Quota& add(ByteView target) { return quotas_[std::string(target)]; }
  void remove(ByteView target) { quotas_.erase(std::string(target)); }
  void clear() { quotas_.clear(); }

 private:
  std::map<std::string, Quota, std::less<>> quotas_;
};

}  // namespace quorate::zookeeper::tree
