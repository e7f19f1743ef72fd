#include "etcd/hosting/standby.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <utility>

#include <unistd.h>

#include "env/posix/address.h"
#include "net/client/tcp_connect.h"

namespace quorate::etcd {
namespace {

constexpr Duration kCheckInterval = std::chrono::milliseconds(50);
constexpr std::int64_t kMaxSilenceSeconds = 10;
constexpr std::string_view kGuide = "docs/etcd/moving-from-etcd.md";

std::int64_t seconds_since(std::int64_t unix_ms, WallTime now) {
  return std::max<std::int64_t>(now.unix_ms - unix_ms, 0) / 1000;
}

/// Returns the errno that listening at `url` would give, or 0.
int bind_error_of(const server::Url& url) {
  if (url.is_unix()) {
    const std::filesystem::path folder = ("." / std::filesystem::path(url.host)).parent_path();
    if (::access(folder.c_str(), W_OK) != 0) {
      return errno;
    }
    return client::connect_to({.socket_path = url.host}, /*timeout_ms=*/0) ? EADDRINUSE : 0;
  }
  return posix::bind_error_of({url.host, url.port});
}

bool overlaps(const server::Url& one, const server::Url& other) {
  return one.port == other.port && (one.host == other.host || one.is_wildcard() || other.is_wildcard());
}

}  // namespace

Status try_to_bind(const std::vector<server::Url>& urls) {
  for (const server::Url& url : urls) {
    if (const int error = bind_error_of(url); error != 0) {
      return fail(error == EADDRINUSE ? ErrorCode::busy : ErrorCode::io, url.text() + ": " + std::strerror(error));
    }
  }
  return {};
}

StandbySetup standby_setup_of(const server::ServiceContext& context, const store::Store& store,
                              std::vector<server::Url> standby_urls, std::uint64_t quota_bytes) {
  const server::ClientOptions& clients = context.clients;
  StandbySetup setup{.name = context.member.name,
                     .advertised_urls = server::url_texts(clients.advertise_urls),
                     .needs_client_certificate = clients.tls.settings.needs_client_certificate(),
                     .data_bytes = store.size_bytes(),
                     .free_bytes = context.node.health().report().disk.free_bytes,
                     .cluster_version = store.cluster_version()};
  if (quota_bytes != 0) {
    setup.free_bytes = std::min(setup.free_bytes, quota_bytes - std::min(quota_bytes, setup.data_bytes));
  }
  const auto is_open = [](const server::Url& url) { return !url.is_secure() && !url.is_loopback(); };
  setup.accepts_plaintext = std::ranges::any_of(standby_urls, is_open);
  std::vector<server::Url> taken = std::move(standby_urls);
  taken.insert(taken.end(), context.peers.listen_urls.begin(), context.peers.listen_urls.end());
  for (const auto* urls : {&clients.listen_urls, &clients.http_urls, &clients.metrics_urls}) {
    for (const server::Url& url : *urls) {
      if (urls != &clients.metrics_urls) {
        setup.listen_urls.push_back(url.text());
        setup.accepts_plaintext = setup.accepts_plaintext || is_open(url);
      }
      if (std::ranges::any_of(taken, [&](const server::Url& other) { return overlaps(url, other); })) {
        setup.errors.push_back(url.text() + ": another of its flags has this address");
      } else if (url.is_secure() && !clients.tls.can_listen()) {
        setup.errors.push_back(url.text() + ": it has no --cert-file");
      } else if (const Status bound = try_to_bind({url}); !bound) {
        bound.error().code == ErrorCode::busy ? setup.busy_urls.push_back(url.text())
                                              : setup.errors.push_back(bound.error().text);
      }
    }
    taken.insert(taken.end(), urls->begin(), urls->end());
  }
  return setup;
}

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
      last_error_.clear();
      context_.log.info("the standby has ended; serving clients",
                        {{"clients", server::urls_text(context_.clients.listen_urls)}});
      context_.node.publish_client_urls(server::url_texts(context_.clients.advertise_urls));
      return;
    }
    if (std::exchange(last_error_, listens.error().text) != listens.error().text) {
      context_.log.error("the standby has ended, but the client ports cannot be opened; retrying",
                         {{"error", last_error_}});
    }
  }
  timer_.arm(context_.resources.loop->now() + kCheckInterval);
}

void DelayedClientPorts::add_findings(std::vector<health::Finding>& findings) const {
  if (!last_error_.empty()) {
    findings.push_back({.urgency = health::Urgency::now,
                        .kind = "port_closed",
                        .headline = "member " + context_.member.name + " cannot open a port: " + last_error_,
                        .impact = "nothing is served there, or another program serves its clients",
                        .advice = "stop the program that has the port, or correct the member's URLs and restart it"});
  }
}

void add_standby_findings(const store::StandbyState& standby, WallTime now, std::vector<health::Finding>& findings) {
  if (!standby.is_active()) {
    return;
  }
  std::string comparison;
  if (standby.compared_ms == 0) {
    comparison = "not compared yet";
  } else {
    comparison = (standby.difference.empty() ? "equal at revision " : "compared at revision ") +
                 std::to_string(standby.compared_revision) + ", " +
                 std::to_string(seconds_since(standby.compared_ms, now)) + " s ago";
  }
  findings.push_back({.urgency = health::Urgency::later,
                      .kind = std::string(health::kStandbyFinding),
                      .headline = "the cluster is a standby of etcd: " + std::to_string(standby.lag()) +
                                  " entries behind; " + comparison,
                      .impact = "it serves only serializable reads and watches, on --listen-standby-urls",
                      .advice = "to switch, run `quorate migrate etcd cutover`: " + std::string(kGuide),
                      .resolved_message = "the cluster is no longer a standby"});
  if (!standby.difference.empty()) {
    findings.push_back({.urgency = health::Urgency::now,
                        .kind = "standby_differs",
                        .headline = "the standby differs from etcd: " + standby.difference,
                        .impact = "the switch is refused; etcd is not affected",
                        .advice = "see docs/etcd/moving-from-etcd.md#messages-of-the-follower",
                        .resolved_message = "the standby equals etcd"});
  }
  if (standby.fence_index != 0 && standby.phase == store::StandbyState::Phase::following) {
    findings.push_back({.urgency = health::Urgency::now,
                        .kind = "etcd_fenced",
                        .headline = "the switch from etcd has begun, and is not complete",
                        .impact = "neither etcd nor the standby accepts writes",
                        .advice = "run `quorate migrate etcd cutover`, which says how to continue or to cancel",
                        .resolved_message = "the switch from etcd is over"});
  }
  const bool is_abandoned = standby.phase == store::StandbyState::Phase::abandoned;
  if (const std::int64_t silence = seconds_since(standby.heartbeat_ms, now);
      is_abandoned || silence > kMaxSilenceSeconds) {
    std::string headline;
    if (is_abandoned) {
      headline = "the standby was given up";
    } else if (standby.heartbeat_ms == 0) {
      headline = "the follower has not connected to the standby yet";
    } else {
      headline = "the standby has not heard from etcd for " + std::to_string(silence) + " s";
    }
    findings.push_back({.kind = "standby_not_following",
                        .headline = headline,
                        .impact = "its data is stale",
                        .advice = is_abandoned ? "stop its members, and delete their data directories"
                                               : "check the output of `quorate migrate etcd start`, or start it again",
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
