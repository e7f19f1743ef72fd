#include "server/metrics/metrics.h"

#include <chrono>
#include <filesystem>
#include <limits>
#include <map>

#include <malloc.h>
#include <prometheus/metric_family.h>
#include <prometheus/text_serializer.h>
#include <sys/resource.h>

#include "server/metrics/load_report.h"
#include "server/metrics/open_descriptors.h"

namespace quorate::server {
namespace {

/// The process start time, in seconds since the Unix epoch.
const double kStarted = std::chrono::duration<double>(std::chrono::system_clock::now().time_since_epoch()).count();

}  // namespace

struct Metrics::Families {
  std::vector<prometheus::MetricFamily> list;
  std::map<std::string, std::size_t, std::less<>> by_name;

  prometheus::ClientMetric& add(std::string_view name, std::string_view help, prometheus::MetricType type,
                                Labels labels) {
    const auto [known, is_new] = by_name.try_emplace(std::string(name), list.size());
    if (is_new) {
      list.push_back({std::string(name), std::string(help), type, {}});
    }
    prometheus::ClientMetric& metric = list[known->second].metric.emplace_back();
    for (auto& [label, value] : labels) {
      metric.label.push_back({std::move(label), std::move(value)});
    }
    return metric;
  }
};

Metrics::Metrics() : families_(std::make_unique<Families>()) {}
Metrics::~Metrics() = default;

void Metrics::gauge(std::string_view name, std::string_view help, double value, Labels labels) {
  families_->add(name, help, prometheus::MetricType::Gauge, std::move(labels)).gauge.value = value;
}

void Metrics::counter(std::string_view name, std::string_view help, double value, Labels labels) {
  families_->add(name, help, prometheus::MetricType::Counter, std::move(labels)).counter.value = value;
}

void Metrics::summary(std::string_view name, std::string_view help, std::uint64_t count, double sum,
                      std::vector<std::pair<double, double>> quantiles) {
  prometheus::ClientMetric::Summary& summary = families_->add(name, help, prometheus::MetricType::Summary, {}).summary;
  summary.sample_count = count;
  summary.sample_sum = sum;
  for (const auto& [part, value] : quantiles) {
    summary.quantile.push_back({part, value});
  }
}

void Metrics::summary_of(std::string_view name, std::string_view help, std::uint64_t count, double sum, Labels labels) {
  prometheus::ClientMetric& metric = families_->add(name, help, prometheus::MetricType::Histogram, std::move(labels));
  metric.histogram.sample_count = count;
  metric.histogram.sample_sum = sum;
  prometheus::ClientMetric::Bucket bucket;
  bucket.cumulative_count = count;
  bucket.upper_bound = std::numeric_limits<double>::infinity();
  metric.histogram.bucket.push_back(bucket);
}

void Metrics::histogram(std::string_view name, std::string_view help, const Histogram& values, double unit,
                        Labels labels) {
  prometheus::ClientMetric& metric = families_->add(name, help, prometheus::MetricType::Histogram, std::move(labels));
  std::uint64_t count = 0;
  for (std::size_t i = 0; i < values.counts().size(); ++i) {
    count += values.counts()[i];
    prometheus::ClientMetric::Bucket bucket;
    bucket.cumulative_count = count;
    bucket.upper_bound = i < values.bounds().size() ? static_cast<double>(values.bounds()[i]) / unit
                                                    : std::numeric_limits<double>::infinity();
    metric.histogram.bucket.push_back(bucket);
  }
  metric.histogram.sample_count = count;
  metric.histogram.sample_sum = static_cast<double>(values.sum()) / unit;
}

void Metrics::add_process() {
  const ProcessUsage use = ProcessUsage::read();
  const std::uint64_t descriptors = count_open_descriptors();
  rlimit limit{};
  ::getrlimit(RLIMIT_NOFILE, &limit);
  gauge("process_resident_memory_bytes", "Resident memory size in bytes.", static_cast<double>(use.resident_bytes));
  gauge("process_virtual_memory_bytes", "Virtual memory size in bytes.", static_cast<double>(use.virtual_bytes));
  counter("process_cpu_seconds_total", "Total user and system CPU time spent in seconds.",
          std::chrono::duration<double>(use.cpu).count());
  std::error_code ignored;
  const auto threads = std::distance(std::filesystem::directory_iterator("/proc/self/task", ignored), {});
  const struct mallinfo2 heap = ::mallinfo2();
  rlimit address_space{};
  ::getrlimit(RLIMIT_AS, &address_space);
  gauge("process_virtual_memory_max_bytes", "Maximum amount of virtual memory available in bytes.",
        static_cast<double>(address_space.rlim_cur));
  gauge("process_open_fds", "Number of open file descriptors.", static_cast<double>(descriptors));
  gauge("os_fd_used", "The number of used file descriptors.", static_cast<double>(descriptors));
  gauge("os_fd_limit", "The file descriptor limit.", static_cast<double>(limit.rlim_cur));
  gauge("go_threads", "Number of OS threads.", static_cast<double>(threads));
  gauge("go_memstats_alloc_bytes", "Number of bytes allocated in heap and currently in use.",
        static_cast<double>(heap.uordblks + heap.hblkhd));
  gauge("go_memstats_heap_alloc_bytes", "Number of heap bytes allocated and currently in use.",
        static_cast<double>(heap.uordblks + heap.hblkhd));
  gauge("go_memstats_heap_idle_bytes", "Number of heap bytes waiting to be used.", static_cast<double>(heap.fordblks));
  gauge("go_memstats_heap_sys_bytes", "Number of heap bytes obtained from system.",
        static_cast<double>(heap.arena + heap.hblkhd));
  gauge("process_max_fds", "Maximum number of open file descriptors.", static_cast<double>(limit.rlim_cur));
  gauge("process_start_time_seconds", "Start time of the process since unix epoch in seconds.", kStarted);
}

std::string Metrics::text() const { return prometheus::TextSerializer().Serialize(families_->list); }

}  // namespace quorate::server
