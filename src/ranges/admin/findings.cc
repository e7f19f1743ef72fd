#include "ranges/admin/findings.h"

#include <algorithm>
#include <map>
#include <set>
#include <span>
#include <string>

#include "base/name_list.h"
#include "base/quoting.h"
#include "base/text.h"
#include "ranges/admin/blocker_text.h"
#include "ranges/admin/key_spaces.h"
#include "ranges/admin/key_text.h"

namespace quorate::ranges {
namespace {

using health::Finding;
using health::Urgency;

constexpr std::uint64_t kMinOverdueMs = 5000;  ///< a shorter delay of the safe point is never reported

/// The start of a headline: "range 7 has", or "12 ranges (7, 9, 11, ...) have".
std::string ranges_have(const std::vector<RangeId>& ranges) {
  constexpr std::size_t kNamed = 3;
  const std::string ids = join(std::span(ranges).first(std::min(ranges.size(), kNamed)), ", ",
                               [](RangeId range) { return std::to_string(range.value()); });
  if (ranges.size() == 1) {
    return "range " + ids + " has";
  }
  return std::to_string(ranges.size()) + " ranges (" + ids + (ranges.size() > kNamed ? ", ...)" : ")") + " have";
}

std::string show_first(const std::vector<RangeId>& ranges) {
  return "`quorate range show " + std::to_string(ranges.front().value()) + "`";
}

void diagnose_availability(const RangeStatistics& statistics, std::vector<Finding>& findings) {
  if (!statistics.no_majority.empty()) {
    std::vector<std::string> names;
    for (const NodeTotals& one : statistics.nodes) {
      if (one.node.health != NodeView::Health::up && one.replicas > 0) {
        names.push_back(one.node.name);
      }
    }
    std::ranges::sort(names);
    const std::string silent = join(names, ",");
    const std::string last_resort =
        silent.empty() ? "" : "`quorate range recover --lost " + shell_word(silent) + "` shows what may be lost";
    findings.push_back(
        {.urgency = Urgency::now,
         .kind = "ranges_no_majority",
         .headline = ranges_have(statistics.no_majority) + " no majority",
         .impact = "these keys can be neither read nor written; all other ranges work. A range that has a leader waits "
                   "for a snapshot, and recovers automatically",
         .advice = silent.empty() ? "nodes were removed or rolled back: `quorate range recover` shows what may be lost"
                                  : "start " + silent +
                                        ", or repair the network. Only if they are permanently lost: " + last_resort,
         .resolved_message = "all ranges have a majority again",
         .last_resort = last_resort});
  }
  if (!statistics.no_leader.empty()) {
    findings.push_back({.urgency = Urgency::now,
                        .kind = "ranges_no_leader",
                        .headline = ranges_have(statistics.no_leader) + " no leader",
                        .impact = "requests for these keys wait, and fail at their deadline",
                        .advice = "no action is needed if a node has just failed. Otherwise " +
                                  show_first(statistics.no_leader) +
                                  " lists the voters: can they reach each other, and do their disks work? If all of "
                                  "them were rolled back, run `quorate range recover`",
                        .resolved_message = "all ranges have a leader again"});
  }
  if (!statistics.lost_child.empty()) {
    const std::string last_resort = "`quorate range recover`";
    findings.push_back(
        {.urgency = Urgency::now,
         .kind = "ranges_lost_child",
         .headline = ranges_have(statistics.lost_child) + " split, but no node has reported the new range",
         .impact = "its keys can be neither read nor written; all other ranges work",
         .advice = "start the nodes that are down. Only if they are permanently lost: " + last_resort,
         .resolved_message = "all keys have a range again",
         .last_resort = last_resort});
  }
}

void diagnose_layout(const RangeStatistics& statistics, const PlacementOptions& options, bool has_room,
                     std::vector<Finding>& findings) {
  if (!statistics.under_replicated.empty()) {
    findings.push_back({.kind = "ranges_few_replicas",
                        .headline = ranges_have(statistics.under_replicated) + " too few replicas with data",
                        .impact = "one more failure may make these keys unavailable; do not stop or replace a node now",
                        .advice = has_room ? "no action is needed while their number decreases: they are being repaired"
                                           : "fewer than " + std::to_string(options.replicas) +
                                                 " nodes can take replicas: start the missing node, or add one with "
                                                 "`quorate serve --join`",
                        .resolved_message = "all ranges are fully replicated again"});
  }
  if (!statistics.not_isolated.empty()) {
    findings.push_back(
        {.urgency = Urgency::later,
         .kind = "ranges_not_apart",
         .headline = ranges_have(statistics.not_isolated) + " two replicas in one zone or on one host",
         .impact = "the failure of that zone or host may make these keys unavailable",
         .advice =
             "no action is needed while their number decreases. Otherwise start the nodes that are down, and check the "
             "labels: `quorate range list-nodes`",
         .resolved_message = "the replicas of all ranges are isolated again"});
  }
  if (!statistics.too_large.empty()) {
    findings.push_back({.urgency = Urgency::later,
                        .kind = "ranges_too_large",
                        .headline = ranges_have(statistics.too_large) + " more than four times --range-max-bytes",
                        .impact = "moves and repairs take longer",
                        .advice = "a range does not split while it moves or merges, or if it has only one key: " +
                                  show_first(statistics.too_large),
                        .resolved_message = "no range is oversized any longer"});
  }
}

/// One finding for each cause, with the most urgent goal that it blocks.
void diagnose_blockers(const RangeStatistics& statistics, std::vector<Finding>& findings) {
  struct Blocked {
    Blocker::Goal goal{};
    std::vector<RangeId> ranges{};
    std::set<NodeId> nodes{};
  };
  std::map<Blocker::Cause, Blocked> by_cause;
  for (const auto& [range, blocker] : statistics.blocked) {
    // The findings about missing replicas and about leaving nodes already ask for another node.
    if (blocker != Blocker{Blocker::Goal::replication, Blocker::Cause::too_few_nodes}) {
      Blocked& blocked = by_cause.try_emplace(blocker.cause, Blocked{blocker.goal}).first->second;
      blocked.goal = std::min(blocked.goal, blocker.goal);
      blocked.ranges.push_back(range);
      blocked.nodes.insert(blocker.node);
    }
  }
  for (const auto& [cause, blocked] : by_cause) {
    std::vector<std::string> names;
    for (const NodeTotals& one : statistics.nodes) {
      if (blocked.nodes.contains(one.node.id)) {
        names.push_back(one.node.name);
      }
    }
    findings.push_back({.urgency = blocked.goal <= Blocker::Goal::free_space ? Urgency::soon : Urgency::later,
                        .kind = std::string(kBlockedFinding) + std::string(name_of(cause)),
                        .headline = "placement " + blocker_text(blocked.goal, cause, list_of_members(names)),
                        .impact = ranges_have(blocked.ranges) + " to stay in place; see " + show_first(blocked.ranges),
                        .advice = std::string(advice_for(cause)),
                        .resolved_message = "placement is no longer blocked (" + std::string(name_of(cause)) + ")"});
  }
}

bool is_reported_dead(const NodeView& node) { return node.health == NodeView::Health::dead && !node.is_up_for_others; }

/// Reports the zones with several dead nodes, and returns them.
std::set<std::string> diagnose_zones(const RangeStatistics& statistics, bool has_room, std::vector<Finding>& findings) {
  std::map<std::string, std::vector<std::string>> dead;
  for (const NodeTotals& one : statistics.nodes) {
    if (is_reported_dead(one.node) && !one.node.zone.empty()) {
      dead[one.node.zone].push_back(one.node.name);
    }
  }
  std::set<std::string> zones;
  for (const auto& [zone, names] : dead) {
    if (names.size() > 1) {
      zones.insert(zone);
      const std::string last_resort = "`quorate range drain NODE --remove`";
      findings.push_back(
          {.kind = "node_dead",
           .headline = std::to_string(names.size()) + " nodes in zone " + zone +
                       " have been unreachable for so long that they are considered dead",
           .impact = has_room ? "their replicas move to other nodes" : "their replicas cannot be moved",
           .advice = "start " + list_of_members(names) + ". For each that is permanently lost: " + last_resort,
           .resolved_message = "zone " + zone + " no longer has several dead nodes",
           .last_resort = last_resort});
    }
  }
  return zones;
}

void diagnose_node(const NodeTotals& totals, bool has_room, std::vector<Finding>& findings) {
  const std::string& name = totals.node.name;
  const std::string remove = "`quorate range drain " + shell_word(name) + " --remove`";
  const bool is_stuck = totals.replicas > 0 && !has_room;
  std::string replicas;
  if (totals.replicas == 0) {
    replicas = "it no longer has any replicas";
  } else {
    replicas = "its replicas (" + std::to_string(totals.replicas) + ") " +
               (is_stuck ? "cannot be moved" : "move to other nodes");
  }
  if (is_reported_dead(totals.node)) {
    const std::string last_resort = (is_stuck ? "add a node with `quorate serve --join`, then " : "") + remove;
    findings.push_back({.kind = "node_dead",
                        .headline = "node " + name + " has been unreachable for so long that it is considered dead",
                        .impact = replicas,
                        .advice = "start it. If it is permanently lost: " + last_resort,
                        .resolved_message = "node " + name + " is no longer considered dead",
                        .last_resort = last_resort});
  } else if (totals.node.is_draining) {
    const std::string next_step = is_stuck ? "add a node with `quorate serve --join`" : "finish with " + remove;
    findings.push_back(
        {.urgency = Urgency::later,
         .kind = "node_draining",
         .headline = "node " + name + (totals.replicas == 0 ? " is drained" : " is being drained"),
         .impact = replicas,
         .advice = totals.node.is_unlisted
                       ? "keep it running; it is not in the members file, and is removed automatically"
                       : next_step + ", or use it again: `quorate range undrain " + shell_word(name) + "`",
         .resolved_message = "node " + name + " is no longer being drained"});
  }
}

std::string advice_for(GcBlocker gc_blocker) {
  switch (gc_blocker) {
    case GcBlocker::service_safe_point:
      return "let the backup or client that owns the service safe point finish, or stop it. If it is gone: `quorate "
             "range release-safe-point NAME`";
    case GcBlocker::range:
      return "`quorate range list --key-space txn` shows which ranges are unhealthy, and `quorate range "
             "show-transactions` the old locks";
    default:
      return "check the client that sets it; `quorate range show-transactions` shows its age. If there is no such "
             "client any more, give all members a --tikv-txn-retention above 0";
  }
}

}  // namespace

std::vector<Finding> diagnose_ranges(const RangeStatistics& statistics, const PlacementOptions& options,
                                     KeySpaceKind kind) {
  const bool has_room =
      static_cast<std::size_t>(std::ranges::count_if(statistics.nodes, &NodeTotals::is_usable)) >= options.replicas;
  std::vector<Finding> findings;
  diagnose_availability(statistics, findings);
  diagnose_layout(statistics, options, has_room, findings);
  const std::set<std::string> reported_zones = diagnose_zones(statistics, has_room, findings);
  for (const NodeTotals& totals : statistics.nodes) {
    if (!is_reported_dead(totals.node) || !reported_zones.contains(totals.node.zone)) {
      diagnose_node(totals, has_room, findings);
    }
  }
  diagnose_blockers(statistics, findings);
  // Add the key space to the text, or a finding would be dropped as a duplicate of the raw key space's finding. A dead
  // node is the exception: it is one problem, and should be reported once.
  for (Finding& finding : findings) {
    if (kind == KeySpaceKind::transactional && finding.kind != "node_dead") {
      finding.headline += " in the transactional key space";
      finding.resolved_message += " in the transactional key space";
    }
  }
  return findings;
}

std::vector<Finding> diagnose_histories(const RangeTable& range_table, const std::string& node,
                                        std::span<const RangeState> set_aside) {
  std::vector<Finding> findings;
  if (!set_aside.empty()) {
    const RangeId first = set_aside.front().descriptor.id;
    const std::string arguments = " " + std::to_string(first.value()) + " --node " + shell_word(node) + "`";
    findings.push_back(
        {.kind = "replica_set_aside",
         .headline = "node " + node + " has set aside its replica of range " + std::to_string(first.value()) +
                     (set_aside.size() == 1 ? "" : " and " + std::to_string(set_aside.size() - 1) + " more"),
         .impact = "it may have acknowledged writes that the cluster lacks, so it is kept. It serves nothing",
         .advice = "read it with `quorate range read-set-aside" + arguments +
                   ", and write back the keys that you need. Only then run `quorate range delete-set-aside" + arguments,
         .resolved_message =
             "node " + node + " has no " + std::string(adjective_of(kind_of(first))) + " replica set aside any more"});
  }
  if (std::ranges::any_of(range_table.nodes, [](const auto& one) { return one.second.has_seen_rollback; })) {
    findings.push_back(
        {.urgency = Urgency::now,
         .kind = "transactions_may_be_torn",
         .headline = "after a rollback or a recovery, the transactional ranges may have gone back to different moments",
         .impact = "a transaction may be committed in one range and missing in another",
         .advice =
             "restore a backup from `quorate backup`, which has all ranges at one timestamp. Or check your data, "
             "and run `quorate range acknowledge-rollback`; see docs/operating/disaster-recovery.md#torn-transactions",
         .resolved_message = "the rollback of the transactional ranges is acknowledged"});
  }
  return findings;
}

std::vector<Finding> diagnose_transactions(const TransactionsReport& report) {
  std::vector<Finding> findings;
  // A running backup holds the safe point back, so tolerate a delay of up to one extra retention period.
  if (report.overdue_ms > std::max(report.retention_ms, kMinOverdueMs)) {
    findings.push_back({.kind = "safe_point_stands_still",
                        .headline = "the safe point of transactions is not advancing: " + report.reason,
                        .impact = "old versions are not removed, so the disks fill up",
                        .advice = advice_for(report.gc_blocker),
                        .resolved_message = "the safe point of transactions is advancing again"});
  }
  if (constexpr std::uint64_t kHarmlessLeadMs = 60'000; report.lead_ms > kHarmlessLeadMs) {
    findings.push_back(
        {.kind = "timestamps_ahead",
         .headline = "the timestamps of transactions are " + age_text(report.lead_ms) + " ahead of the nodes' clocks",
         .impact = "clocks were wrong, or a backup had such timestamps. Transactions are correct, but a "
                   "client that interprets a timestamp as a date gets a wrong one",
         .advice =
             "check the clocks of all nodes. Timestamps never go back: they run 3 % slow until the clocks catch up",
         .resolved_message = "the timestamps of transactions agree with the nodes' clocks again"});
  }
  if (!report.old_locks.empty()) {
    const OldLock& oldest = report.old_locks.front();
    findings.push_back(
        {.urgency = Urgency::later,
         .kind = "old_locks",
         .headline = "range " + std::to_string(oldest.range.value()) + " has a lock that is " +
                     age_text(report.age_ms_of(oldest.lock.start_ts)) + " old",
         .impact = "if its transaction is still running, others wait for these keys. If its client is dead, the "
                   "next reader or the safe point removes the lock",
         .advice = "`quorate range show-transactions` shows the keys; stop the client if it is hung",
         .resolved_message = "no old lock is left in the ranges that this member leads"});
  }
  return findings;
}

}  // namespace quorate::ranges
