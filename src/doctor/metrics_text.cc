#include "doctor/metrics_text.h"

#include <cstdlib>

namespace quorate::doctor {
namespace {

double leading_number(std::string_view text) {
  return std::strtod(std::string(text.substr(0, text.find('\n'))).c_str(), nullptr);
}

}  // namespace

std::optional<double> value_of_metric(std::string_view metrics, const std::string& series) {
  const std::string line = "\n" + series + " ";
  const std::size_t at = metrics.find(line);
  if (at == std::string_view::npos) {
    return std::nullopt;
  }
  return leading_number(metrics.substr(at + line.size()));
}

double count_up_to(std::string_view metrics, const std::string& name, const std::string& labels, double bound) {
  const std::string line = "\n" + name + "_bucket{" + labels + ",le=\"";
  double count = 0;
  for (std::size_t at = metrics.find(line); at != std::string_view::npos; at = metrics.find(line)) {
    metrics.remove_prefix(at + line.size());
    if (leading_number(metrics) <= bound) {
      count = leading_number(metrics.substr(metrics.find(' ') + 1));
    }
  }
  return count;
}

}  // namespace quorate::doctor
