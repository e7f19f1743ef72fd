#include "etcd/hosting/standby.h"

#include <algorithm>
#include <utility>

namespace quorate::etcd {
namespace {

constexpr Duration kCheckInterval = std::chrono::milliseconds(50);
constexpr std::int64_t kMaxSilenceSeconds = 10;
constexpr std::string_view kGuide = "docs/etcd/moving-from-etcd.md";

std::int64_t seconds_since(std::int64_t unix_ms, WallTime now) {
  return std::max<std::int64_t>(now.unix_ms - unix_ms, 0) / 1000;
}

}  // namespace

server::ClientOptions standby_client_options(server::ClientOptions options, const std::vector<server::Url>& urls) {
  const std::string host = options.advertise_urls.front().host;
  options.listen_urls = options.advertise_urls = urls;
  for (server::Url& url : options.advertise_urls) {
    url.host = url.is_wildcard() ? host : url.host;
  }
  return options;
}

DelayedClientPorts::DelayedClientPorts(const server::ServiceContext& context, const store::Store& store,
                                       std::function<Status()> listen)
    : context_(context),
      store_(store),
      listen_(std::move(listen)),
      timer_(*context.resources.loop, Callback<>::to<&DelayedClientPorts::check>(this)) {
  timer_.arm(context_.resources.loop->now());
}

void DelayedClientPorts::check(std::uint64_t) {
  if (!store_.standby().is_active()) {
    const Status listens = listen_();
    if (listens) {
      context_.log.info("the standby has ended; serving clients",
                        {{"clients", urls_text(context_.clients.listen_urls)}});
      context_.node.publish_client_urls(url_texts(context_.clients.advertise_urls));
      return;
    }
    if (std::exchange(last_error_, listens.error().text) != listens.error().text) {
      context_.log.error("the standby has ended, but the client ports cannot be opened; retrying",
                         {{"error", last_error_}});
    }
  }
  timer_.arm(context_.resources.loop->now() + kCheckInterval);
}

void add_standby_findings(const store::StandbyState& standby, WallTime now, std::vector<health::Finding>& findings) {
  if (!standby.is_active()) {
    return;
  }
  const std::string comparison = standby.compared_ms == 0
                                     ? "not compared yet"
                                     : (standby.difference.empty() ? "equal at revision " : "compared at revision ") +
                                           std::to_string(standby.compared_revision) + ", " +
                                           std::to_string(seconds_since(standby.compared_ms, now)) + " s ago";
  findings.push_back({.urgency = health::Urgency::later,
                      .kind = std::string(health::kStandbyFinding),
                      .headline = "the cluster is a standby of etcd: " + std::to_string(standby.lag()) +
                                  " entries behind; " + comparison,
                      .impact = "it serves only serializable reads and watches, on --listen-standby-urls",
                      .advice = "to switch, run `quorate import etcd --take-over`: " + std::string(kGuide),
                      .resolved_message = "the cluster is no longer a standby"});
  if (!standby.difference.empty()) {
    findings.push_back({.urgency = health::Urgency::now,
                        .kind = "standby_differs",
                        .headline = "the standby differs from etcd: " + standby.difference,
                        .impact = "the switch is refused; etcd is not affected",
                        .advice = "see " + std::string(kGuide) + "#troubleshooting",
                        .resolved_message = "the standby equals etcd"});
  }
  if (standby.fence_index != 0 && standby.phase == store::StandbyState::Phase::following) {
    findings.push_back({.urgency = health::Urgency::now,
                        .kind = "etcd_fenced",
                        .headline = "the switch from etcd has begun, and is not complete",
                        .impact = "neither etcd nor the standby accepts writes",
                        .advice = "run `quorate import etcd --take-over`, which says how to continue or to cancel",
                        .resolved_message = "the switch from etcd is over"});
  }
  const bool is_abandoned = standby.phase == store::StandbyState::Phase::abandoned;
  if (const std::int64_t silence = seconds_since(standby.heartbeat_ms, now);
      is_abandoned || silence > kMaxSilenceSeconds) {
    findings.push_back({.kind = "standby_not_following",
                        .headline = is_abandoned ? "the standby was given up"
                                    : standby.heartbeat_ms == 0
                                        ? "the follower has not connected to the standby yet"
                                        : "the standby has not heard from etcd for " + std::to_string(silence) + " s",
                        .impact = "its data is stale",
                        .advice = is_abandoned ? "stop its members, and delete their data directories"
                                               : "check the output of `quorate import etcd --from`, or start it again",
                        .resolved_message = "the standby follows etcd"});
  }
}

void add_standby_metrics(const store::StandbyState& standby, server::Metrics& metrics) {
  if (!standby.is_active()) {
    return;
  }
  metrics.gauge("quorate_standby_lag_entries", "Entries that etcd has committed and the standby has not applied.",
                static_cast<double>(standby.lag()));
  metrics.gauge("quorate_standby_last_heartbeat_timestamp_seconds", "When the follower last heard from etcd's leader.",
                static_cast<double>(standby.heartbeat_ms) / 1000);
  metrics.gauge("quorate_standby_last_comparison_timestamp_seconds", "When the standby was last compared with etcd.",
                static_cast<double>(standby.compared_ms) / 1000);
  metrics.gauge("quorate_standby_etcd_fenced", "1 while the switch has stopped the writes of etcd.",
                standby.fence_index == 0 ? 0 : 1);
  metrics.gauge("quorate_standby_differs", "1 if a comparison with etcd has found a difference.",
                standby.difference.empty() ? 0 : 1);
}

}  // namespace quorate::etcd
