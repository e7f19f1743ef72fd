#include "ranges/hosting/metrics.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "ranges/admin/key_spaces.h"
#include "ranges/admin/transaction_messages.h"

namespace quorate::ranges {
namespace {

/// Adds integer values to `metrics`, all with the labels `common`.
struct RangeSeries {
  server::Metrics& metrics;
  server::Metrics::Labels common{};

  void gauge(std::string_view name, std::string_view help, std::uint64_t value,
             server::Metrics::Labels labels = {}) const {
    labels.insert(labels.end(), common.begin(), common.end());
    metrics.gauge(name, help, static_cast<double>(value), labels);
  }
  void counter(std::string_view name, std::string_view help, std::uint64_t value) const {
    metrics.counter(name, help, static_cast<double>(value), common);
  }
};

/// Adds the metrics of the whole key space. Every node reports the same values, so a dashboard should not sum them.
void add_key_space_metrics(const RangeSeries& series, const KeySpace& space, const RangeStatistics& statistics) {
  series.gauge("quorate_ranges", "Ranges in the key space.", statistics.ranges);
  series.gauge("quorate_ranges_size_bytes", "Total size of keys and values across all ranges, before replication.",
               statistics.size_bytes);
  series.gauge("quorate_ranges_steps", "Moves, merges and leadership transfers in progress.", space.steps().size());
  const auto add_unhealthy = [&series](const char* problem, const std::vector<RangeId>& which) {
    series.gauge("quorate_ranges_unwell", "Unhealthy ranges in the key space, by problem.", which.size(),
                 {{"problem", problem}});
  };
  add_unhealthy("no_majority", statistics.no_majority);
  add_unhealthy("no_leader", statistics.no_leader);
  add_unhealthy("lost_child", statistics.lost_child);
  add_unhealthy("few_replicas", statistics.under_replicated);
  add_unhealthy("not_apart", statistics.not_isolated);
  add_unhealthy("too_large", statistics.too_large);
  for (const std::string_view state : {"up", "down", "dead", "draining"}) {
    const auto has_state = [state](const NodeTotals& one) {
      return state == "draining" ? one.node.is_draining : state == name_of(one.node.health);
    };
    series.gauge("quorate_ranges_nodes",
                 "Nodes that serve ranges, by state. A draining node is also counted as up, down or dead.",
                 static_cast<std::uint64_t>(std::ranges::count_if(statistics.nodes, has_state)),
                 {{"state", std::string(state)}});
  }
}

void add_transaction_counts(const RangeSeries& series, const TransactionCounts& counts) {
  series.counter("quorate_txn_timestamps_total", "Timestamps issued by this node.", counts.timestamps);
  series.counter("quorate_txn_timestamp_rounds_total", "ReadIndex rounds used to issue batches of timestamps.",
                 counts.timestamp_rounds);
  series.counter("quorate_txn_timestamp_windows_total", "Timestamp windows reserved in the range table.",
                 counts.windows);
  series.counter("quorate_txn_one_phase_commits_total", "One-phase commits.", counts.one_phase_commits);
  series.counter("quorate_txn_one_phase_rounds_total", "One-phase commits that needed a new timestamp.",
                 counts.one_phase_rounds);
  series.counter("quorate_txn_one_phase_fallbacks_total", "One-phase commits that fell back to two phases.",
                 counts.one_phase_fallbacks);
  series.counter("quorate_txn_async_prewrites_total", "Prewrites that took async commit locks.",
                 counts.async_prewrites);
  series.counter("quorate_txn_async_fallbacks_total", "Prewrites of async commits that fell back to two phases.",
                 counts.async_fallbacks);
  series.counter("quorate_txn_replica_reads_total",
                 "Reads that this node served as a follower, after a ReadIndex round.", counts.replica_reads);
  series.counter("quorate_txn_stale_reads_total",
                 "Stale reads that this node served as a follower, without the leader.", counts.stale_reads);
  series.gauge("quorate_txn_lock_waiters", "Requests currently waiting for a pessimistic lock.", counts.lock_waiters);
  series.counter("quorate_txn_lock_waits_total", "Number of times a request had to wait for a pessimistic lock.",
                 counts.lock_waits);
  series.counter("quorate_txn_lock_wait_timeouts_total", "Lock waits that ended without acquiring the lock.",
                 counts.lock_wait_timeouts);
  series.counter("quorate_txn_deadlocks_total", "Deadlocks reported to clients by this node.", counts.deadlocks);
  series.counter("quorate_txn_resolved_locks_total",
                 "Locks resolved by this node to advance the safe point or take a backup.", counts.resolved_locks);
  series.counter("quorate_txn_safe_points_total", "Safe points committed by this node.", counts.safe_points);
  series.counter("quorate_txn_removals_total",
                 "Batches of old versions garbage-collected from ranges led by this node.", counts.removals);
}

}  // namespace

void add_range_metrics(server::Metrics& metrics, const KeySpace& space, const RangeStatistics& statistics, NodeId self,
                       WallTime now) {
  const RangeSeries series{metrics, {{"key_space", std::string(label_of(space.options().kind))}}};
  add_key_space_metrics(series, space, statistics);
  const KeySpaceCounts counts = space.counts();
  const auto own = std::ranges::find(statistics.nodes, self, [](const NodeTotals& one) { return one.node.id; });
  series.gauge("quorate_ranges_replicas", "Range replicas on this node.", counts.replicas);
  series.gauge("quorate_ranges_replicas_size_bytes", "Total size of keys and values in this node's replicas.",
               own == statistics.nodes.end() ? 0 : own->size_bytes);
  series.gauge("quorate_ranges_replicas_without_leader", "Replicas on this node without a known leader.",
               counts.without_leader);
  std::int64_t expiry_s = now.unix_ms / 1000;
  for (const RangeId range : space.local_ranges()) {
    expiry_s = earlier_expiry(expiry_s, space.state_machine_of(range)->state().next_expiry_s);
  }
  series.gauge("quorate_ranges_expiry_backlog_seconds",
               "Time since the oldest key that this node may still store has expired.",
               static_cast<std::uint64_t>(now.unix_ms / 1000 - expiry_s));
  series.gauge("quorate_ranges_leaders", "Ranges led by this node.", counts.leaders);
  series.counter("quorate_ranges_reads_total", "Range reads served by this node.", counts.reads);
  series.counter("quorate_ranges_writes_total", "Range writes handled by this node.", counts.writes);
  series.counter("quorate_ranges_splits_total", "Splits of ranges led by this node.", counts.splits);
  series.counter("quorate_ranges_merges_total", "Merges into ranges led by this node.", counts.merges);
  series.counter("quorate_ranges_moves_total", "Replica moves for ranges led by this node.", counts.moves);
  series.counter("quorate_ranges_transfers_total", "Range leadership transfers from this node to another node.",
                 counts.transfers);
  series.counter("quorate_ranges_elections_total", "Elections won by replicas on this node.", counts.elections);
}

void add_transaction_metrics(server::Metrics& metrics, const Transactions& transactions, NodeId self) {
  const RangeSeries series{metrics};
  const TransactionsReport report = report_on(transactions, self);
  series.gauge("quorate_txn_safe_point_age_seconds", "Age of the safe point, or 0 if none has been set.",
               report.safe_point == 0 ? 0 : report.age_ms_of(report.safe_point) / 1000);
  series.gauge("quorate_txn_safe_point_overdue_seconds", "How far the safe point lags behind its target.",
               report.overdue_ms / 1000);
  series.gauge("quorate_txn_safe_point_holds", "Service safe points set by backups and clients.",
               report.service_safe_points.size());
  series.gauge("quorate_txn_ranges_with_old_locks",
               "Ranges led by this node that contain a lock at least one minute old.", report.ranges_with_old_locks);
  series.gauge("quorate_txn_gc_backlog_ranges", "Ranges on this node that may still have garbage below the safe point.",
               transactions.gc_backlog());
  add_transaction_counts(series, transactions.counts());
}

}  // namespace quorate::ranges
