#pragma once
// Scans the keys of one service, page by page (usage/messages.h). If a member fails, another continues. Blocking.

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/client.h"
#include "usage/report.h"

namespace quorate {

/// The services of these members that can be scanned.
[[nodiscard]] std::vector<std::string> scannable_services(const std::vector<NodeResponse>& members);

/// `members`: from query_all(). `on_page` gets the report so far; if it returns an error, the scan ends with that.
[[nodiscard]] Result<usage::Report> scan_usage(ClusterClient& cluster, const std::vector<NodeResponse>& members,
                                               const std::string& service, const std::string& prefix,
                                               const std::function<Status(const usage::Report&)>& on_page);

/// A row's name for people. A prefix that does not end with a separator ends with "*".
[[nodiscard]] std::string usage_row_text(const usage::Row& row);
/// Such as "the last hour" or "the last 12 min".
[[nodiscard]] std::string recent_period_text(const usage::Coverage& coverage);

}  // namespace quorate
