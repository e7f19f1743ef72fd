#include "codec/prometheus_text.h"

#include <array>
#include <charconv>
#include <cmath>
#include <limits>

#include "base/text.h"

namespace quorate::codec {
namespace {

constexpr double kLastBucketBound = std::numeric_limits<double>::infinity();

void append_sample_number(std::string& out, double value) {
  if (std::isnan(value)) {
    out += "Nan";
  } else if (std::isinf(value)) {
    out += value < 0 ? "-Inf" : "+Inf";
  } else {
    // A bucket's bound is a label, so another precision or notation would start new time series.
    constexpr int kDigits = 16;
    std::array<char, 32> text{};
    out.append(text.data(),
               std::to_chars(text.data(), text.data() + text.size(), value, std::chars_format::general, kDigits).ptr);
  }
}

/// Writes a line break as "\n", and puts a backslash before each character of `special`.
void append_with_escapes(std::string& out, std::string_view text, std::string_view special) {
  for (const char one : text) {
    if (one == '\n' || special.contains(one)) {
      out += '\\';
    }
    out += one == '\n' ? 'n' : one;
  }
}

/// Appends the samples of one metric that share their labels.
class SampleWriter {
 public:
  SampleWriter(std::string& out, std::string_view name, const PrometheusText::Labels& labels) : out_(out), name_(name) {
    for (const auto& [label, value] : labels) {
      labels_.append(labels_.empty() ? "" : ",").append(label).append("=\"");
      append_with_escapes(labels_, value, "\\\"");
      labels_ += '"';
    }
  }

  void add(std::string_view suffix, double value) {
    out_.append(name_).append(suffix);
    if (!labels_.empty()) {
      out_.append("{").append(labels_).append("}");
    }
    end_line(value);
  }
  void add_totals(std::uint64_t count, double sum) {
    add("_count", static_cast<double>(count));
    add("_sum", sum);
  }
  void add_bucket(double bound, std::uint64_t count) { add_with("_bucket", "le", bound, static_cast<double>(count)); }
  void add_quantile(double quantile, double value) { add_with("", "quantile", quantile, value); }

 private:
  /// Like add(), with one more label, whose value is `number`.
  void add_with(std::string_view suffix, std::string_view label, double number, double value) {
    out_.append(name_).append(suffix).append("{").append(labels_).append(labels_.empty() ? "" : ",");
    out_.append(label).append("=\"");
    append_sample_number(out_, number);
    out_ += "\"}";
    end_line(value);
  }
  void end_line(double value) {
    out_ += ' ';
    append_sample_number(out_, value);
    out_ += '\n';
  }

  std::string& out_;
  std::string_view name_;
  std::string labels_;  ///< without braces
};

}  // namespace

void PrometheusText::gauge(std::string_view name, std::string_view help, double value, const Labels& labels) {
  SampleWriter(lines_of(name, help, "gauge"), name, labels).add("", value);
}

void PrometheusText::counter(std::string_view name, std::string_view help, double value, const Labels& labels) {
  SampleWriter(lines_of(name, help, "counter"), name, labels).add("", value);
}

void PrometheusText::histogram(std::string_view name, std::string_view help, const Histogram& values, double unit,
                               const Labels& labels) {
  SampleWriter samples(lines_of(name, help, "histogram"), name, labels);
  samples.add_totals(values.count(), static_cast<double>(values.sum()) / unit);
  std::uint64_t count = 0;
  for (std::size_t i = 0; i < values.bounds().size(); ++i) {
    count += values.counts()[i];
    samples.add_bucket(static_cast<double>(values.bounds()[i]) / unit, count);
  }
  samples.add_bucket(kLastBucketBound, values.count());
}

void PrometheusText::histogram_of_totals(std::string_view name, std::string_view help, std::uint64_t count, double sum,
                                         const Labels& labels) {
  SampleWriter samples(lines_of(name, help, "histogram"), name, labels);
  samples.add_totals(count, sum);
  samples.add_bucket(kLastBucketBound, count);
}

void PrometheusText::summary(std::string_view name, std::string_view help, std::uint64_t count, double sum,
                             const std::vector<std::pair<double, double>>& quantiles) {
  SampleWriter samples(lines_of(name, help, "summary"), name, {});
  samples.add_totals(count, sum);
  for (const auto& [quantile, value] : quantiles) {
    samples.add_quantile(quantile, value);
  }
}

std::string PrometheusText::text() const { return join(lines_, ""); }

std::string& PrometheusText::lines_of(std::string_view name, std::string_view help, std::string_view type) {
  if (const auto known = indexes_.find(name); known != indexes_.end()) {
    return lines_[known->second];
  }
  indexes_.emplace(name, lines_.size());
  std::string& lines = lines_.emplace_back();
  if (!help.empty()) {
    lines.append("# HELP ").append(name).append(" ");
    append_with_escapes(lines, help, "\\");
    lines += '\n';
  }
  return lines.append("# TYPE ").append(name).append(" ").append(type).append("\n");
}

}  // namespace quorate::codec
