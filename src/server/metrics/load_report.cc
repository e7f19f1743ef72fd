#include "server/metrics/load_report.h"

#include <chrono>
#include <ctime>
#include <fstream>

#include <unistd.h>

#include "codec/json.h"

namespace quorate::server {
namespace {

const auto kProcessBegan = std::chrono::steady_clock::now();

std::string counters_as_json(const ServiceLoad::Counters& counters) {
  json::Object out;
  for (const auto& [name, value] : counters) {
    out.number(name, value);
  }
  return out.done();
}

std::string service_load_as_json(const ServiceLoad& service) {
  json::Object latencies;
  for (const auto& [bound, count] : service.latencies) {
    latencies.number(std::to_string(bound), count);
  }
  return json::Object()
      .text("name", service.name)
      .text("protocol", service.protocol)
      .number("requests", service.requests)
      .number("errors", service.errors)
      .add("latencies", latencies.done())
      .number("latency_sum_us", service.latency_sum_us)
      .add("own", counters_as_json(service.own))
      .add("shared", counters_as_json(service.shared))
      .done();
}

}  // namespace

void ServiceLoad::add_latencies(const Histogram& times) {
  const std::span<const std::int64_t> bounds = times.bounds();
  for (std::size_t i = 0; i < times.counts().size(); ++i) {
    if (times.counts()[i] > 0) {
      latencies[(i < bounds.size() ? bounds[i] : 2 * bounds.back()) / 1000] += times.counts()[i];
    }
  }
  latency_sum_us += times.sum() / 1000;
}

ProcessUsage ProcessUsage::read() {
  std::uint64_t virtual_pages = 0;
  std::uint64_t resident_pages = 0;
  std::ifstream("/proc/self/statm") >> virtual_pages >> resident_pages;
  const auto page_bytes = static_cast<std::uint64_t>(::sysconf(_SC_PAGE_SIZE));
  timespec used{};
  ::clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used);
  return {.uptime = std::chrono::steady_clock::now() - kProcessBegan,
          .cpu = std::chrono::seconds(used.tv_sec) + Duration(used.tv_nsec),
          .resident_bytes = resident_pages * page_bytes,
          .virtual_bytes = virtual_pages * page_bytes};
}

std::string load_as_json(const ProcessUsage& process, std::span<const ServiceLoad> services) {
  return json::Object()
      .number("uptime_ms", process.uptime / std::chrono::milliseconds(1))
      .number("cpu_ms", process.cpu / std::chrono::milliseconds(1))
      .number("memory_bytes", process.resident_bytes)
      .add("services", json::list(services, service_load_as_json))
      .done();
}

}  // namespace quorate::server
