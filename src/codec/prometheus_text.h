#pragma once
// Writes metrics in the Prometheus text format, version 0.0.4, for the server and the library.
//
// Invariants:
//   1. All samples of a metric are adjacent, as the format requires. Metrics appear in the order of their first sample,
//      which also sets their help and type.
//   2. The text does not depend on the locale. Numbers have up to 16 significant digits.
// The caller passes valid names of metrics and labels. Label values and help may be any text.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/histogram.h"

namespace quorate::codec {

class PrometheusText {
 public:
  using Labels = std::vector<std::pair<std::string, std::string>>;

  void gauge(std::string_view name, std::string_view help, double value, const Labels& labels = {});
  void counter(std::string_view name, std::string_view help, double value, const Labels& labels = {});
  /// The values are divided by `unit`. For example, 1e9 converts nanoseconds to seconds.
  void histogram(std::string_view name, std::string_view help, const Histogram& values, double unit,
                 const Labels& labels = {});
  /// A histogram of which only the count and the sum are known. It has a single bucket, +Inf.
  void histogram_of_totals(std::string_view name, std::string_view help, std::uint64_t count, double sum,
                           const Labels& labels = {});
  /// `quantiles`: pairs of quantile and value.
  void summary(std::string_view name, std::string_view help, std::uint64_t count, double sum,
               const std::vector<std::pair<double, double>>& quantiles);

  [[nodiscard]] std::string text() const;

 private:
  /// The lines of the metric `name`. A new metric begins with its HELP and TYPE.
  std::string& lines_of(std::string_view name, std::string_view help, std::string_view type);

  std::vector<std::string> lines_;                           ///< one text for each metric
  std::map<std::string, std::size_t, std::less<>> indexes_;  ///< into `lines_`, by name
};

}  // namespace quorate::codec
