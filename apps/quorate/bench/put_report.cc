#include "bench/put_report.h"

#include <algorithm>
#include <cstdio>
#include <numeric>

#include "doctor/metrics_text.h"

namespace quorate {
namespace {

StageStats::Sum sum_of(std::string_view metrics, std::string_view stage) {
  const std::string label = "{stage=\"" + std::string(stage) + "\"}";
  return {doctor::value_of_metric(metrics, "quorate_put_stage_seconds_count" + label).value_or(0),
          doctor::value_of_metric(metrics, "quorate_put_stage_seconds_sum" + label).value_or(0)};
}

/// The mean, in microseconds, of the durations recorded between the samples `before` and `after`.
double mean_us(const StageStats::Sum& before, const StageStats::Sum& after) {
  const double count = after.count - before.count;
  return count == 0 ? 0 : 1e6 * (after.seconds - before.seconds) / count;
}

double mean_us(const std::vector<Duration>& took) {
  const Duration total = std::accumulate(took.begin(), took.end(), Duration());
  return static_cast<double>(total.count()) / 1e3 / static_cast<double>(took.size());
}

std::string line(const char* name, double us, const char* where) {
  std::array<char, 160> text{};
  std::snprintf(text.data(), text.size(), "  %-16s %7.0f   %s\n", name, us, where);
  return text.data();
}

}  // namespace

StageStats StageStats::parse(std::string_view metrics) {
  return {.is_leader = doctor::value_of_metric(metrics, "etcd_server_is_leader") == 1,
          .receive = sum_of(metrics, "receive"),
          .sync = sum_of(metrics, "sync"),
          .replication = sum_of(metrics, "replication"),
          .apply = sum_of(metrics, "execution")};
}

std::string latency_line(std::vector<Duration> took) {
  std::ranges::sort(took);
  const auto at = [&took](double part) {
    const auto index = static_cast<std::size_t>(part * static_cast<double>(took.size() - 1));
    return static_cast<double>(took[index].count()) / 1e3;
  };
  std::array<char, 160> text{};
  std::snprintf(text.data(), text.size(), "mean %.0f us, p50 %.0f, p99 %.0f, max %.0f: %.0f puts/s\n", mean_us(took),
                at(0.5), at(0.99), at(1), 1e6 / mean_us(took));
  return text.data();
}

std::string stage_table(const std::vector<StageStats>& before, const std::vector<StageStats>& after, std::size_t leader,
                        const std::vector<Duration>& took) {
  double followers_sync = 0;
  std::size_t followers = 0;
  for (std::size_t i = 0; i < after.size(); ++i) {
    if (i != leader && after[i].sync.count > before[i].sync.count) {
      followers_sync += mean_us(before[i].sync, after[i].sync);
      ++followers;
    }
  }
  followers_sync /= followers == 0 ? 1 : static_cast<double>(followers);
  const double total = mean_us(took);
  const double receive = mean_us(before[leader].receive, after[leader].receive);
  const double sync = mean_us(before[leader].sync, after[leader].sync);
  const double replication = mean_us(before[leader].replication, after[leader].replication);
  // Cap the followers' mean sync time: it can exceed the replication time, because a commit waits only for the faster
  // follower.
  followers_sync = std::min(followers_sync, replication);
  const double apply = mean_us(before[leader].apply, after[leader].apply);
  const double travel = replication - followers_sync;
  std::string text = "mean latency by stage, in microseconds:\n";
  text += line("receive", receive, "leader: from the parsed request until it is appended to the log");
  text += line("leader's sync", sync, "in parallel with the three below: write and sync");
  if (followers > 0) {
    text += line("send", travel / 2, "to the follower: half of the round trip without the sync");
    text += line("follower's sync", followers_sync, "mean of the followers, but at most the time to the commit");
    text += line("response", travel / 2, "back to the leader: the other half");
  } else {
    text += line("commit", std::max(0.0, replication - sync), "after the sync");
  }
  text += line("execution", apply, "leader: execution in the state machine");
  text += line("client", std::max(0.0, total - receive - replication - apply),
               "the rest: the client's own work, the network to it, gRPC");
  return text + line("all", total, "receive + send + follower's sync + response + execution + client");
}

}  // namespace quorate
