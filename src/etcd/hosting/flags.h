#pragma once
// The options of etcd's API, and their flags. Together with the server's flags, they cover all flags of etcd 3.7. Some
// are kept for older tools, and a few are Quorate's own. Names, meanings and defaults are etcd's.

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "etcd/hosting/discovery.h"
#include "etcd/hosting/feature_gates.h"
#include "etcd/hosting/otlp_traces.h"
#include "etcd/service/auto_compaction.h"
#include "server/config/flag.h"

namespace quorate::etcd {

struct EtcdOptions {
  std::uint32_t max_learners = 1;  ///< enforced by MemberAdd
  bool learner_serves_reads = false;
  std::vector<server::Url> standby_urls;
  std::string auto_compaction_mode = "periodic";
  std::string auto_compaction_retention = "0";
  std::int64_t quota_backend_bytes = 0;  ///< 0 means 2 GiB; negative means no quota
  std::uint32_t max_txn_ops = 128;
  std::chrono::nanoseconds progress_interval = std::chrono::minutes(10);
  std::string auth_token = "simple";
  std::uint32_t auth_token_ttl_s = 300;
  std::uint32_t bcrypt_cost = 10;
  FeatureGates features;
  std::chrono::nanoseconds corrupt_check_interval{};  ///< 0 disables the check
  /// The interval between hash comparisons at the compacted revision. Used only with the CompactHashCheck feature gate.
  std::chrono::nanoseconds compacted_check_interval = std::chrono::minutes(1);
  bool json_gateway = true;
  bool has_page = true;      ///< --ui
  bool page_writes = false;  ///< --ui-write
  bool profile_pages = false;
  bool has_extensive_metrics = false;  ///< adds latency histograms for all gRPC calls
  std::chrono::nanoseconds warning_apply = std::chrono::milliseconds(100);  ///< see SlowThresholds
  std::chrono::nanoseconds warning_unary = std::chrono::milliseconds(300);
  TracingOptions tracing;
  DiscoveryOptions discovery;

  /// The effective quota in bytes, or 0 if the quota is disabled.
  [[nodiscard]] std::uint64_t quota_bytes() const {
    if (quota_backend_bytes == 0) {
      return 2ULL << 30;
    }
    if (quota_backend_bytes < 0) {
      return 0;
    }
    return static_cast<std::uint64_t>(quota_backend_bytes);
  }
  /// Fails if the retention is invalid for the mode.
  [[nodiscard]] Result<AutoCompactionConfig> auto_compaction() const;
};

/// Returns etcd's command-line flags. They store their values in `options`, which must outlive them.
[[nodiscard]] server::Flags etcd_flags(EtcdOptions& options);

}  // namespace quorate::etcd
