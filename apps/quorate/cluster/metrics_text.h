#pragma once
// Reads single values from the text of a node's /metrics.

#include <optional>
#include <string>
#include <string_view>

namespace quorate {

/// `series`: the name, with its labels if it has some: `up{To="1"}`. None if the text does not have it.
[[nodiscard]] std::optional<double> value_of_metric(std::string_view metrics, const std::string& series);

/// How many values of a histogram are known to be at most `bound`. `labels`: all but `le`, such as `To="1"`.
[[nodiscard]] double count_up_to(std::string_view metrics, const std::string& name, const std::string& labels,
                                 double bound);

}  // namespace quorate
