#include "server/config/node_config.h"

#include <algorithm>
#include <filesystem>

#include "base/quoting.h"
#include "cluster/discovery/forcing_order.h"
#include "node/memory_plan.h"

namespace quorate::server {
namespace {

/// Maximum delay of a commit notification to a follower with no waiting clients. Its watchers see the same delay.
constexpr Duration kCommitNoticeDelay = std::chrono::milliseconds(2);

constexpr std::size_t kRoomBesideRequest = 524'288;  // added to the request size limit for gRPC overhead, as in etcd

}  // namespace

std::string advice_to_continue(const MemberOptions& member, const quorum::PhaseSizes& sizes) {
  const std::string guide = ": docs/operating/disaster-recovery.md#if-no-leader-is-elected";
  if (!sizes.are_majorities()) {
    return "stop all members, back up " + member.name + " with `quorate backup create DIR --data-dir " +
           shell_word(member.data_dir) + " --accept lost-writes`, and restore that" + guide;
  }
  if (member.members_file.empty()) {
    return "stop all members, keep their directories, and start " + member.name + " with --force-new-cluster" + guide;
  }
  const std::string value = member.name + "/" + std::string(cluster::kOrderIdPlaceholder);
  return "add the line `force-new-cluster " + value +
         "` to its members file, restart it, and then stop the others. If the cluster heals first, remove the line. "
         "With the Helm chart: helm upgrade RELEASE CHART --reuse-values --set forceNewCluster=" +
         value + " && kubectl delete pod " + member.name + guide;
}

rpc::ServerLimits client_limits_of(const ClientOptions& options) {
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

node::NodeOptions node_options_of(const ServerOptions& server) {
  const ReplicationOptions& options = server.replication;
  node::NodeOptions node;
  node.published = {server.member.name, url_texts(server.clients.advertise_urls)};
  node.host_label = server.host_label;
  node.advice_after_removal = "move '" + server.member.data_dir +
                              "' aside, and add the node as a new member (etcdctl member add, or quorate member add). "
                              "Keep that directory if disks were rolled back: it may have the only copy of some writes";
  node.advice_for_copy = server.member.server_file && !server.member.server_file->is_authoritative
                             ? "to run the copy as a separate ensemble, give it a zoo.cfg without the original servers"
                             : "to run the copy as a separate cluster, start it once with --force-new-cluster";
  node.advice_for_quarantine =
      "on its machine, run `quorate member rejoin --data-dir DIR`, which moves its data to DIR/quarantined-1. To read "
      "and save that data, run `quorate serve --force-new-cluster` on it, with other ports: "
      "docs/operating/disaster-recovery.md#after-a-fork";
  const std::string rejoin =
      "quorate member rejoin --data-dir " + shell_word(std::filesystem::absolute(server.member.data_dir).string());
  node.advice_to_rejoin =
      "if the others have a leader, run `" + rejoin + "` on its machine" +
      (server.member.members_file.empty()
           ? ""
           : " (with the Helm chart: kubectl exec " + shell_word(server.member.name) + " -- " + rejoin + ")") +
      ". That moves its data into a subdirectory, where you can read it: "
      "docs/operating/disaster-recovery.md#after-a-fork";
  node.advice_for_lost_voter =
      "If a member is lost, run `quorate member remove`; without a majority, `quorate doctor` names the newest disk "
      "and "
      "the command that continues from it";

  consensus::CoreConfig& core = node.core;
  core.heartbeat_interval = std::chrono::milliseconds(options.heartbeat_ms);
  core.election_timeout = std::chrono::milliseconds(options.election_ms);
  core.pre_vote = options.pre_vote;
  core.commit_notice_delay = kCommitNoticeDelay;
  core.defers_appends = true;
  core.notifies_readers = true;
  core.window_messages = options.max_inflight_appends;
  if (server.memory_limit_bytes != 0) {
    // A follower holds each append, of up to 1 MiB, until its disk has it. That may take a sixteenth of its memory.
    core.window_messages =
        std::min<std::uint64_t>(core.window_messages, std::max<std::uint64_t>(server.memory_limit_bytes >> 24, 16));
  }
  core.max_entries_per_message = options.max_entries_per_append;

  service::ServiceConfig& service = node.service;
  service.version = core.version;
  service.max_cluster_version = options.max_cluster_version;
  service.election_timeout = core.election_timeout;
  service.request_timeout = std::chrono::seconds(5) + 2 * core.election_timeout;
  service.max_request_bytes = server.clients.max_request_bytes;
  service.strict_reconfiguration = options.strict_reconfiguration;

  group::HostConfig& host = node.host;
  host.mesh.version = core.version;
  host.mesh.heartbeat_interval = core.heartbeat_interval;
  host.mesh.silence_limit = core.election_timeout;
  host.mesh.suspects_early = !options.is_election_timeout_given && options.pre_vote;
  host.mesh.gossips = host.mesh.checks_history = true;
  host.mesh.uses_detours = options.uses_detours;
  host.leader_priority = options.leader_priority;
  host.disk_reserve_bytes = options.disk_reserve_bytes;
  for (const Url& url : server.peers.listen_urls) {
    host.mesh.listen_addresses.push_back(url.transport_address());
  }
  host.log.segment_bytes = options.log_segment_bytes;
  host.log_tail_entries = options.snapshot_catchup_entries;
  host.log_catch_up_bytes = options.log_catch_up_bytes;
  host.log_retention = options.log_retention;
  host.scrub_interval = options.scrub_interval;
  host.snapshot_bytes_per_second = options.snapshot_bytes_per_second;
  node.comparison.interval = options.compare_interval;

  const node::MemoryPlan plan = node::plan_memory(server.memory_limit_bytes);
  node.cache_bytes = plan.record_cache_bytes;
  host.log.cache_bytes = plan.log_cache_bytes;
  host.log_catch_up_entries = plan.log_entries;
  host.max_uncommitted_bytes = host.max_unsynced_bytes = plan.in_flight_bytes;
  host.mesh.max_queue_bytes = plan.peer_queue_bytes;
  host.max_data_memory_bytes = plan.max_data_bytes;
  service.max_pending_bytes = plan.request_bytes;
  return node;
}

}  // namespace quorate::server
