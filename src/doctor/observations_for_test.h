#pragma once
// The observations of a healthy cluster, in which a test breaks one thing.

#include <cstdint>
#include <string>

#include "doctor/observations.h"

namespace quorate::doctor {

inline constexpr std::uint64_t kGibibyte = 1ULL << 30;

/// Three healthy members; n1 is the leader. Like the previous version, they respond without a health report.
inline ClusterObservations healthy_observations() {
  ClusterObservations observed;
  for (std::uint64_t id = 1; id <= 3; ++id) {
    const std::string host = "10.0.0." + std::to_string(id);
    MembershipView view;
    view.leader = 1;
    view.commit = 100;
    view.told_by_leader = id == 1;
    view.voters = {1, 2, 3};
    for (std::uint64_t other = 1; other <= 3; ++other) {
      const std::string other_host = "10.0.0." + std::to_string(other);
      v1::MemberDescription& member = view.members.emplace_back();
      member.set_id(other);
      member.set_name("n" + std::to_string(other));
      member.add_peer_urls("http://" + other_host + ":2380");
      member.add_client_urls("http://" + other_host + ":2379");
      member.set_match(100);
    }
    view.node.set_id(id);
    view.node.set_version("1.0.0");
    view.node.set_term(4);
    view.node.set_revision(50 + static_cast<std::int64_t>(id));
    view.node.set_database_bytes(kGibibyte);
    view.node.set_quota_bytes(2 * kGibibyte);
    view.node.set_disk_free_bytes(50 * kGibibyte);
    view.node.set_disk_bytes(100 * kGibibyte);
    observed.responses.push_back({host + ":2379", view});
    observed.probes[id].peer_url_error = "";
    observed.probes[id].metrics =
        "\nprocess_open_fds 50\nprocess_max_fds 1024\n"
        "quorate_election_timeout_seconds 1\nquorate_heartbeat_interval_seconds 0.1\n"
        "quorate_log_damaged_places 0\nquorate_groups_in_repair 0\n"
        "etcd_network_peer_received_failures_total{From=\"2\"} 0\n"
        "etcd_network_peer_round_trip_time_seconds_count{To=\"2\"} 100\n"
        "etcd_network_peer_round_trip_time_seconds_sum{To=\"2\"} 0.1\n";
  }
  return observed;
}

}  // namespace quorate::doctor
