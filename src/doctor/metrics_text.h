#pragma once
// Reads single values from the text of a node's /metrics.

#include <optional>
#include <string>
#include <string_view>

namespace quorate::doctor {

/// Returns the value of `series`, such as `up{To="1"}`, in the Prometheus text `metrics`; nullopt if it is missing.
[[nodiscard]] std::optional<double> value_of_metric(std::string_view metrics, const std::string& series);

/// The number of histogram observations known to be at most `bound`. `labels`: all except `le`, such as `To="1"`.
[[nodiscard]] double count_up_to(std::string_view metrics, const std::string& name, const std::string& labels,
                                 double bound);

}  // namespace quorate::doctor
