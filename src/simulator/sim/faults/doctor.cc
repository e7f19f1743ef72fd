#include "simulator/sim/faults/doctor.h"

#include <algorithm>
#include <string>
#include <utility>

#include "node/health/evaluation.h"
#include "simulator/sim/core_checks.h"

namespace quorate::sim {
namespace {

using Recency = std::pair<Term, LogIndex>;

/// The highest term of the replica's entries from `first` to `last`, and the index `last`.
Recency recency_of(const LogTracker& logs, const ReplicaId& replica, LogIndex first, LogIndex last) {
  Term highest;
  for (LogIndex index = first; index <= last; index = index.next()) {
    highest = std::max(highest, logs.term_at(replica, index));
  }
  return {highest, last};
}

std::string recency_text(const Recency& log) {
  return "index " + std::to_string(log.second.value()) + " in term " + std::to_string(log.first.value());
}

bool has_log_in_repair(const Server& member) {
  return std::ranges::any_of(permanent_groups(member), [&member](GroupId group) {
    return member.host().status(group).loss.kind != consensus::Loss::Kind::none;
  });
}

/// Returns a violation if a member has a later entry of `group` than all of `named`, in the order of an election.
/// If any slot of a log may be stale, only committed entries count. A member whose log is in repair cannot continue the
/// cluster, and is left out.
std::string check_newest_disk(const Cluster& cluster, GroupId group, const Server& named) {
  const LogTracker& logs = cluster.core_checks().logs();
  if (has_log_in_repair(named)) {
    return "I-24: doctor names the disk of " + named.name() + ", whose log is in repair";
  }
  if (!named.has_checked_cores) {
    return {};  // `logs` does not know its log
  }
  const ReplicaId chosen{named.id().value(), group};
  const Recency newest = recency_of(logs, chosen, logs.base_of(chosen), logs.last_of(chosen).index);
  for (const Server* other : cluster.members()) {
    if (!other->host().has_group(group) || has_log_in_repair(*other)) {
      continue;
    }
    const ReplicaId replica{other->id().value(), group};
    // If terms do not rise, the highest one may be in a slot that `named` has discarded.
    const bool terms_rise = cluster.settings().factory.ids_identify_prefix;
    const LogIndex first = std::max(logs.base_of(replica), terms_rise ? LogIndex() : logs.base_of(chosen));
    const LogIndex last = terms_rise ? logs.last_of(replica).index : other->host().status(group).commit;
    if (const Recency its = recency_of(logs, replica, first, last); its > newest) {
      return "I-24: doctor names the disk of " + named.name() + ", where group " + std::to_string(group.value()) +
             " ends at " + recency_text(newest) + ", but " + other->name() + " has " + recency_text(its);
    }
  }
  return {};
}

/// The group of the first service of which no member knows a working leader. None if that service has several groups,
/// because their logs have no common order.
GroupId leaderless_group(const std::vector<health::NodeReport>& reports, const Server& member) {
  for (const health::ServiceReport& service : reports.front().services) {
    const auto knows_leader = [&service](const health::NodeReport& report) {
      const health::ServiceReport* const its = report.find_service(service);
      return its != nullptr && its->has_working_leader();
    };
    if (service.is_hosted && service.needs_leader && std::ranges::none_of(reports, knows_leader)) {
      const std::vector<GroupId> groups = member.node().groups_of(*member.find_service(service.name));
      return groups.size() == 1 ? groups.front() : GroupId();
    }
  }
  return {};
}

}  // namespace

std::vector<health::Finding> run_doctor(Cluster& cluster) {
  std::vector<health::NodeReport> reports;
  for (const Server* server : cluster.members()) {
    reports.push_back(server->node().health().report());
  }
  if (reports.empty()) {
    return {};
  }
  std::vector<health::Finding> findings = health::evaluate(health::ClusterSummary(reports));
  const auto newest = std::ranges::find(findings, health::kNewestDiskFinding, &health::Finding::kind);
  if (newest == findings.end()) {
    return findings;
  }
  const Server& named = *cluster.find_member(newest->member);
  if (const GroupId group = leaderless_group(reports, named); !group.is_none()) {
    cluster.trace({"sim.newest_disk_checked"});
    if (const std::string wrong = check_newest_disk(cluster, group, named); !wrong.empty()) {
      cluster.fail_always(wrong + cluster.describe());
    }
  }
  return findings;
}

}  // namespace quorate::sim
