#include "server/config/node_config.h"

#include <algorithm>

#include <fmt/format.h>

namespace quorate::server {
namespace {

/// The log that is kept for slow members may take as much disk space as the database, within limits.
constexpr std::uint64_t kLeastCatchUpBytes = 512ULL << 20;
constexpr std::uint64_t kCatchUpBytesWithoutQuota = 8ULL << 30;

/// The longest delay until a follower learns of a commit if no client of it waits. Its watchers have the same delay.
constexpr Duration kCommitNoticeDelay = std::chrono::milliseconds(2);

constexpr std::size_t kRoomBesideRequest = 524'288;  // space in a message beside the request, as in etcd

}  // namespace

consensus::CoreConfig core_config_of(const ServeOptions& options, const ClusterIdentity& identity) {
  consensus::CoreConfig config;
  config.self = identity.self;
  config.version = options.run_as_version;
  config.initial_membership = first_membership(identity);
  config.heartbeat_interval = std::chrono::milliseconds(options.heartbeat_ms);
  config.election_timeout = std::chrono::milliseconds(options.election_ms);
  config.pre_vote = options.pre_vote;
  config.commit_notice_delay = kCommitNoticeDelay;
  config.window_messages = options.max_inflight_appends;
  config.max_entries_per_message = options.max_entries_per_append;
  config.quorum_sizes = identity.quorum_sizes;
  return config;
}

service::ServiceConfig service_config_of(const ServeOptions& options, const ClusterIdentity& identity) {
  service::ServiceConfig config;
  config.version = options.run_as_version;
  config.election_timeout = std::chrono::milliseconds(options.election_ms);
  config.request_timeout = std::chrono::seconds(5) + 2 * config.election_timeout;
  config.max_request_bytes = options.max_request_bytes;
  config.quorum_sizes = identity.quorum_sizes;
  config.strict_reconfiguration = options.strict_reconfiguration;
  return config;
}

rpc::ServerLimits client_limits_of(const ServeOptions& options) {
  rpc::ServerLimits limits;
  limits.max_concurrent_streams = options.max_concurrent_streams;
  limits.reset_burst = std::max(limits.reset_burst, limits.max_concurrent_streams);
  limits.max_message_bytes = options.max_request_bytes + kRoomBesideRequest;
  limits.max_http_body_bytes = limits.max_message_bytes / 2 * 3;
  limits.keepalive_min_time = options.keepalive_min_time;
  const auto or_never = [](std::chrono::nanoseconds time) { return time == Duration() ? Duration::max() : time; };
  limits.keepalive_interval = or_never(options.keepalive_interval);
  limits.keepalive_timeout = or_never(options.keepalive_timeout);
  return limits;
}

group::HostConfig host_config_of(const ServeOptions& options, const ClusterIdentity& identity,
                                 const consensus::Protocol& protocol, const peer::ProcessInstance& incarnation) {
  group::HostConfig config;
  config.mesh.cluster = identity.cluster;
  config.mesh.self = identity.self;
  config.mesh.instance = incarnation;
  config.mesh.consensus = protocol.name();
  config.mesh.version = options.run_as_version;
  config.mesh.quorum_sizes = identity.quorum_sizes;
  for (const Url& url : options.listen_peer_urls) {
    config.mesh.listen_addresses.push_back(url.transport_address());
  }
  for (const MemberIdentity& member : identity.members) {
    config.member_urls.push_back({member.id, join_urls(member.peer_urls)});
  }
  config.mesh.heartbeat_interval = std::chrono::milliseconds(options.heartbeat_ms);
  config.mesh.silence_limit = std::chrono::milliseconds(options.election_ms);
  config.log.segment_bytes = options.log_segment_bytes;
  config.log_tail_entries = options.snapshot_catchup_entries;
  config.forgets_other_members = options.force_new_cluster;
  config.log_catch_up_bytes =
      options.quota_bytes() == 0 ? kCatchUpBytesWithoutQuota : std::max(options.quota_bytes(), kLeastCatchUpBytes);
  config.scrub_interval = std::chrono::duration_cast<Duration>(options.scrub_interval);
  config.snapshot_bytes_per_second = options.snapshot_bytes_per_second;
  return config;
}

void log_starting(const ServeOptions& options, const ClusterIdentity& identity, const consensus::Protocol& protocol,
                  const env_posix::DataDirectory& directory, EventLog& log) {
  const quorum::PhaseSizes& sizes = identity.quorum_sizes;
  log.info("starting", {{"name", options.name},
                        {"member", hex_id(identity.self.value())},
                        {"cluster", hex_id(identity.cluster.value())},
                        {"members", std::to_string(identity.members.size())},
                        {"consensus", std::string(protocol.name())},
                        {"quorums", sizes.are_majorities() ? "majorities" : sizes.text()},
                        {"data", options.data_dir},
                        {"start", std::to_string(directory.incarnation().value())}});
  if (const std::uint32_t mode = directory.open_to_others(); mode != 0) {
    log.warn("the data directory is open to others; what is in it is not",
             {{"data", options.data_dir}, {"mode", fmt::format("{:04o}", mode)}, {"next", "chmod 0700"}});
  }
}

}  // namespace quorate::server
