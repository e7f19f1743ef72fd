#include "zookeeper/config/client_limits.h"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "zookeeper/config/setting_parsers.h"

namespace quorate::zookeeper {
namespace {

constexpr std::uint32_t kMaxRequestBytes = 12U << 20;  // a peer message is at most 16 MiB

void take_containers(PendingSettings& settings, ZookeeperSettings& zookeeper) {
  const auto name = [](std::string_view key) { return std::string(kContainerPrefix).append(key); };
  std::int64_t interval = zookeeper.container_interval.count();
  std::int64_t per_minute = zookeeper.containers_per_minute;
  std::int64_t unused = 0;
  take_property(settings, name("checkIntervalMs"), interval, 1);
  take_property(settings, name("maxPerMinute"), per_minute, INT32_MIN);
  take_property(settings, name("maxNeverUsedIntervalMs"), unused, 0, INT64_MAX);
  zookeeper.container_interval = std::chrono::milliseconds(interval);
  zookeeper.containers_per_minute = static_cast<std::uint32_t>(per_minute < 0 ? INT32_MAX : per_minute);
  zookeeper.unused_container_time = std::chrono::milliseconds(unused);
}

/// Applies the connection limits. As in ZooKeeper, 0 or a negative number means no limit.
Status take_connection_limits(PendingSettings& settings, const ZookeeperOptions& options) {
  std::int64_t from_address = options.zookeeper.connections_per_address;
  std::int64_t of_all = 0;
  QUORATE_TRY(take_number(settings, "maxClientCnxns", from_address));
  take_property(settings, "maxCnxns", of_all, INT32_MIN);
  options.zookeeper.connections_per_address =
      static_cast<std::uint32_t>(std::clamp<std::int64_t>(from_address, 0, INT32_MAX));
  std::int64_t timeout_ms = options.zookeeper.time_to_connect.count();
  take_property(settings, "nio.sessionlessCnxnTimeout", timeout_ms, 1);
  options.zookeeper.time_to_connect = std::chrono::milliseconds(timeout_ms);
  if (of_all > 0) {
    options.zookeeper.max_connections = static_cast<std::uint32_t>(of_all);
  }
  return {};
}

/// Applies `jute.maxbuffer`, in any of Java's integer formats. An invalid or too large value stays in `settings`, so
/// that it is listed in the warning about ignored settings.
void take_request_limit(PendingSettings& settings, ZookeeperSettings& zookeeper) {
  const auto found = settings.find("jute.maxbuffer");
  const std::optional<std::int64_t> bytes = found == settings.end() ? std::nullopt : java_integer(found->second);
  if (bytes && *bytes > 0) {
    zookeeper.max_request_bytes = static_cast<std::uint32_t>(std::min<std::int64_t>(*bytes, kMaxRequestBytes));
  }
  if (bytes && *bytes > 0 && *bytes <= kMaxRequestBytes) {
    settings.erase(found);
  }
}

/// Applies `globalOutstandingLimit`. As in ZooKeeper, if there are more than two voters, each gets the limit divided by
/// the number of followers.
void take_outstanding_limit(PendingSettings& settings, const ZookeeperOptions& options) {
  std::int64_t limit = 0;
  take_property(settings, "globalOutstandingLimit", limit, 1);
  const auto voters = std::ranges::count(options.server.member.initial_cluster, true, &server::InitialMember::votes);
  const auto self = std::ranges::find(options.server.member.initial_cluster, options.server.member.name,
                                      &server::InitialMember::name);
  const bool is_voter = self != options.server.member.initial_cluster.end() && self->votes;
  if (limit != 0 && voters > 2 && is_voter) {
    limit = std::max<std::int64_t>(1, limit / (voters - 1));
  }
  options.zookeeper.max_outstanding_requests = static_cast<std::size_t>(limit);
}

void take_part(PendingSettings& settings, std::string_view key, double& to) {
  const auto found = settings.find(key);
  if (found == settings.end()) {
    return;
  }
  double part = 0;
  const char* const end = found->second.data() + found->second.size();
  const auto parsed = std::from_chars(found->second.data(), end, part);
  const bool is_number = parsed.ec == std::errc() && parsed.ptr == end;
  if (is_number && part >= 0 && part <= 1) {
    to = part;
    settings.erase(found);
  }
}

void take_connection_throttle(PendingSettings& settings, ConnectionThrottleConfig& throttle) {
  const auto name = [](std::string_view key) { return std::string("connection_throttle_").append(key); };
  const auto take_time = [&](std::string_view key, std::chrono::milliseconds& to, std::int64_t min) {
    std::int64_t ms = to.count();
    take_property(settings, name(key), ms, min);
    to = std::chrono::milliseconds(ms);
  };
  take_property(settings, name("tokens"), throttle.tokens, 0);
  take_property(settings, name("fill_count"), throttle.fill_count, 0);
  take_time("fill_time", throttle.fill_time, 1);
  take_time("freeze_time", throttle.freeze_time, -1);
  take_part(settings, name("drop_increase"), throttle.drop_increase);
  take_part(settings, name("drop_decrease"), throttle.drop_decrease);
  take_part(settings, name("decrease_ratio"), throttle.decrease_ratio);
  bool has_weights = false;
  take_property(settings, name("weight_enabled"), has_weights);
  if (has_weights) {
    throttle.global_session_weight = 3;  // ZooKeeper's defaults
    throttle.renew_session_weight = 2;
    take_property(settings, name("global_session_weight"), throttle.global_session_weight, 1);
    take_property(settings, name("renew_session_weight"), throttle.renew_session_weight, 1);
    throttle.tokens *= throttle.global_session_weight;  // zoo.cfg counts sessions, not tokens
    throttle.fill_count *= throttle.global_session_weight;
  }
}

/// Applies the request throttle's settings. `throttled_op_wait_time` has no effect without a request limit, so in that
/// case it stays in `settings` and is listed in the warning about ignored settings.
void take_request_throttle(PendingSettings& settings, RequestThrottleConfig& throttle) {
  std::int64_t requests = 0;
  std::int64_t wait_ms = 0;
  take_property(settings, "request_throttle_max_requests", requests, 0);
  if (requests != 0) {
    take_property(settings, "throttled_op_wait_time", wait_ms, 0);
  }
  throttle = {.max_requests = static_cast<std::size_t>(requests), .wait_time = std::chrono::milliseconds(wait_ms)};
}

}  // namespace

Status apply_zookeeper_limits(PendingSettings& settings, const ZookeeperOptions& options) {
  ZookeeperSettings& zookeeper = options.zookeeper;
  QUORATE_TRY(take_connection_limits(settings, options));
  take_request_limit(settings, zookeeper);
  take_outstanding_limit(settings, options);
  take_connection_throttle(settings, zookeeper.connection_throttle);
  take_request_throttle(settings, zookeeper.request_throttle);
  take_containers(settings, zookeeper);
  return {};
}

}  // namespace quorate::zookeeper
