#include "library/runtime/metrics.h"

#include <cstdint>
#include <string_view>

#include "codec/prometheus_text.h"
#include "node/consistency/consistency_check.h"

namespace quorate::library {
namespace {

class MetricsText : public codec::PrometheusText {
 public:
  /// A name that ends with "_total" is a counter.
  void add(std::string_view name, std::string_view help, std::uint64_t value, const Labels& labels = {}) {
    if (name.ends_with("_total")) {
      counter(name, help, static_cast<double>(value), labels);
    } else {
      gauge(name, help, static_cast<double>(value), labels);
    }
  }
};

void add_node_state(MetricsText& out, bool is_ready, bool is_stopped) {
  out.add("quorate_node_ready", "1 if the cluster knows that this member runs, and it is a voter in all groups.",
          is_ready);
  out.add("quorate_node_stopped", "1 if this node was closed or removed, or has failed.", is_stopped);
}

void add_group_metrics(MetricsText& out, const Member& member, const v1::GroupStatus& group) {
  const MetricsText::Labels of = {{"group", std::to_string(group.number)}};
  const StateMachineStatus state_machine = member.groups().state_machine_status(group.number);
  const bool has_replica = member.node().host().has_group(group_of(group.number, group.timeline));
  out.add("quorate_group_has_leader", "1 if this member knows a leader.", !group.leader.empty(), of);
  out.add("quorate_group_is_leader", "1 if this member is the leader.", group.is_leader, of);
  out.add("quorate_group_stopped", "1 if the group has stopped on this member.", group.stopped.has_value(), of);
  out.add("quorate_group_term", "The term, ballot or epoch.", group.term, of);
  out.add("quorate_group_leader_changes_total", "The number of leader changes seen.",
          has_replica ? member.node().observer_of(group_of(group.number, group.timeline)).leader_changes() : 0, of);
  out.add("quorate_group_commit_index", "The last committed log entry. An entry may have many commands.",
          member.groups().core_status(group.number).commit.value(), of);
  out.add("quorate_group_applied_index", "Step::index of the last applied command.", group.applied, of);
  out.add("quorate_group_backlog_entries", "Committed log entries that wait to be applied. The log keeps them.",
          member.groups().backlog(group.number), of);
  out.add("quorate_group_version", "Step::version of the next command.", group.version, of);
  out.add("quorate_group_saves_total", "Saves or commits of the state machine.", state_machine.saves, of);
  out.add("quorate_group_saved_bytes", "Size of the last snapshot, or of an on-disk state machine's files.",
          state_machine.saved_bytes, of);
}

void add_link_metrics(MetricsText& out, const Member& member) {
  for (const peer::LinkStatus& link : member.node().host().links()) {
    const MetricsText::Labels to = {{"member", member.name_of(link.node)}};
    out.add("quorate_peer_linked", "1 if there is a connection to that member.", link.up, to);
    out.add("quorate_peer_link_losses_total", "The number of lost connections to that member.", link.losses, to);
    out.add("quorate_peer_sent_bytes_total", "Bytes sent to that member.", link.sent_bytes, to);
    out.add("quorate_peer_received_bytes_total", "Bytes received from that member.", link.received_bytes, to);
  }
}

}  // namespace

std::string metrics_of(const Member& member, const posix::PosixFiles& files) {
  MetricsText out;
  const v1::NodeStatus status = member.status();
  add_node_state(out, status.is_ready, status.stopped.has_value());
  out.add("quorate_members", "Members of the cluster, including learners.", status.members.size());
  for (const v1::GroupStatus& group : status.groups) {
    add_group_metrics(out, member, group);
  }
  add_link_metrics(out, member);
  const group::Host& host = member.node().host();
  out.add("quorate_log_written_bytes_total", "Bytes written to the log.", host.log_stats().bytes_written);
  out.add("quorate_log_live_segments", "Log segments that are still needed.", host.log_stats().live_segments);
  out.add("quorate_log_damaged_places", "Damaged locations in the log, found at startup.",
          host.recovery().damage.size());
  out.add("quorate_groups_in_repair", "Groups whose replica on this member waits for repair by other members.",
          host.groups_in_repair());
  out.add("quorate_replica_comparisons_total", "Completed comparisons in which this member took part.",
          member.node().consistency()->comparisons());
  out.add("quorate_replica_mismatches_total", "Comparisons that confirmed a difference between replicas.",
          member.node().consistency()->mismatches());
  out.histogram("quorate_log_sync_duration_seconds", "The latency of the log's fsync calls.", files.write_times().syncs,
                /*unit=*/1e9);
  return out.text();
}

std::string metrics_of_stopped_node() {
  MetricsText out;
  add_node_state(out, /*is_ready=*/false, /*is_stopped=*/true);
  return out.text();
}

}  // namespace quorate::library
