#include "cluster/metrics_text.h"

#include <cstdlib>

namespace quorate {

std::optional<double> value_of_metric(std::string_view metrics, const std::string& series) {
  const std::string line = "\n" + series + " ";
  const std::size_t at = metrics.find(line);
  if (at == std::string_view::npos) {
    return std::nullopt;
  }
  const std::string_view rest = metrics.substr(at + line.size());
  return std::strtod(std::string(rest.substr(0, rest.find('\n'))).c_str(), nullptr);
}

}  // namespace quorate
