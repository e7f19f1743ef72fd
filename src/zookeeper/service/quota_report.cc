#include "zookeeper/service/quota_report.h"

namespace quorate::zookeeper {

std::map<std::string, QuotaReport> report_quotas(const tree::Tree& tree) {
  // If both limits are set, the hard limit is reported.
  const auto limit = [](std::int64_t hard, std::int64_t soft) { return hard > -1 ? hard : soft; };
  std::map<std::string, QuotaReport> reports;
  for (const auto& [path, quota] : tree.quotas().all()) {
    QuotaReport& report = reports[path.substr(1, path.find('/', 1) - 1)];
    report.count_limit += limit(quota.limits.hard.count, quota.limits.soft.count);
    report.bytes_limit += limit(quota.limits.hard.bytes, quota.limits.soft.bytes);
    report.count += quota.usage.count;
    report.bytes += quota.usage.bytes;
  }
  return reports;
}

}  // namespace quorate::zookeeper
