#include "node/health/evaluation.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "cluster/recovery/newest_copy.h"
#include "node/health/file_findings.h"
#include "node/health/member_findings.h"
#include "node/health/service_findings.h"

namespace quorate::health {

namespace {

/// True for a service with a log of which no member knows a working leader. A leader that has not responded may be one.
/// Ranges have a recovery of their own.
bool is_leaderless(const ClusterSummary& summary, const ServiceSummary& service) {
  bool has_one_log = &service == &summary.services().front();
  for (const NodeReport& node : summary.reports()) {
    if (const ServiceReport* const its = node.find_service(*service.report)) {
      if (its->has_working_leader() || (!its->leader.is_none() && summary.report_of(its->leader) == nullptr)) {
        return false;
      }
      has_one_log |= !its->log.last.index.is_none();
    }
  }
  return has_one_log && service.report->needs_leader && service.report->is_hosted;
}

/// The members with the newest copy of a service. A member that follows a working leader reports no log, and counts
/// as newer. `members` is not empty.
std::vector<const NodeReport*> with_newest_data(const std::vector<const NodeReport*>& members,
                                                const ServiceSummary& service) {
  std::vector<const NodeReport*> newest;
  std::vector<cluster::Candidate> candidates;
  for (const NodeReport* node : members) {
    const ServiceReport* const its = node->find_service(*service.report);
    if (its != nullptr && its->has_working_leader()) {
      newest.push_back(node);
    }
    candidates.push_back({.log = its != nullptr ? its->log : cluster::LogCopy()});
  }
  if (newest.empty()) {
    for (const std::size_t position : cluster::find_newest(candidates)) {
      newest.push_back(members[position]);
    }
  }
  return newest;
}

/// The members that can continue alone. A quarantined member counts too, because its disk may be the one to keep.
std::vector<const NodeReport*> intact_members(const ClusterSummary& summary, const ServiceSummary& service) {
  std::vector<const NodeReport*> members;
  for (const NodeReport& node : summary.reports()) {
    if (node.find_service(*service.report) != nullptr &&
        std::ranges::none_of(node.services, &ServiceReport::is_in_repair)) {
      members.push_back(&node);
    }
  }
  return members;
}

/// Names each service of which another member has newer data than `chosen`. Empty if there is none.
std::string describe_newer_services(const ClusterSummary& summary, const NodeReport& chosen) {
  std::vector<const NodeReport*> all;
  for (const NodeReport& node : summary.reports()) {
    all.push_back(&node);
  }
  std::string text;
  for (const ServiceSummary& service : summary.services()) {
    const std::vector<const NodeReport*> newest = with_newest_data(all, service);
    if (!std::ranges::contains(newest, &chosen)) {
      text += (text.empty() ? ", but " : ", and ") + summary.name_of(newest.front()->self) + " has newer data of " +
              service.report->name;
    }
  }
  return text;
}

/// The first service without a leader decides. The other services break a tie.
std::optional<Finding> find_newest_disk(const ClusterSummary& summary) {
  const auto stuck =
      std::ranges::find_if(summary.services(), [&](const auto& one) { return is_leaderless(summary, one); });
  if (stuck == summary.services().end()) {
    return std::nullopt;
  }
  std::vector<const NodeReport*> members = intact_members(summary, *stuck);
  if (members.empty()) {
    return std::nullopt;
  }
  members = with_newest_data(members, *stuck);
  for (const ServiceSummary& service : summary.services()) {
    members = with_newest_data(members, service);
  }
  const NodeReport* const newest =
      std::ranges::max(members, {}, [&](const NodeReport* node) { return node->find_service(*stuck->report)->commit; });
  const std::string newer = describe_newer_services(summary, *newest);
  const std::string command = newest->advice_to_continue.empty()
                                  ? "see docs/operating/disaster-recovery.md#if-no-leader-is-elected"
                                  : newest->advice_to_continue;
  const std::string last_resort =
      "continue without the writes that " + summary.name_of(newest->self) + " lacks: " + command;
  return Finding{
      .urgency = Urgency::now,
      .kind = std::string(kNewestDiskFinding),
      .headline = stuck->report->name + " has no leader; of the members that responded, " +
                  summary.name_of(newest->self) + " has the newest disk" + newer,
      .impact = std::string("the members wait, and keep their data") +
                (newer.empty() ? "" : ". No disk has all writes, so back up the newer data before you continue"),
      .advice =
          "start all members. Only if that is impossible, or no leader is elected within a minute, " + last_resort,
      .member = newest->self,
      .last_resort = last_resort};
}

/// True if enough voters run, but one of them may withhold its vote because its log is damaged.
bool may_wait_for_repair(const ClusterSummary& summary) {
  const ServiceSummary& service = summary.services().front();
  const auto is_in_repair = [&service](const NodeReport& node) {
    const ServiceReport* const its = node.find_service(*service.report);
    return its != nullptr && its->is_in_repair;
  };
  return service.has_quorum && !service.is_available() && std::ranges::any_of(summary.reports(), is_in_repair);
}

/// Puts the reported rollbacks, forks and quarantines first, each once. They replace the findings that they cause.
void add_history_findings(const ClusterSummary& summary, std::vector<Finding>& findings) {
  std::vector<Finding> causes;
  for (const NodeReport& node : summary.reports()) {
    for (const Finding& cause : node.history) {
      const bool is_outdated = cause.kind == kForkFinding && summary.is_quarantined(cause.member);
      const auto known = std::ranges::find_if(causes, [&cause](const Finding& other) {
        return other.headline == cause.headline || (other.kind == cause.kind && other.member == cause.member);
      });
      if (known != causes.end() && cause.member == node.self) {
        *known = cause;  // only the member itself knows its directory
      } else if (known == causes.end() && !is_outdated) {
        causes.push_back(cause);
      }
    }
  }
  std::erase_if(findings, [&causes](const Finding& finding) {
    const bool is_absence = finding.kind == "member_silent" || finding.kind == "member_partitioned";
    const bool is_symptom = is_absence || finding.kind == "not_ready" || finding.kind == "link_missing";
    return is_symptom && std::ranges::count(causes, finding.member, &Finding::member) != 0;
  });
  const bool may_be_stuck = !causes.empty() || may_wait_for_repair(summary);
  if (std::optional<Finding> newest = may_be_stuck ? find_newest_disk(summary) : std::nullopt) {
    std::erase_if(findings, [](const Finding& finding) { return finding.kind == "no_leader"; });
    causes.push_back(std::move(*newest));
  }
  findings.insert(findings.begin(), causes.begin(), causes.end());
}

}  // namespace

std::vector<Finding> evaluate(const ClusterSummary& summary) {
  std::vector<Finding> findings;
  for (const ServiceSummary& service : summary.services()) {
    evaluate_service(summary, service, findings);
  }
  evaluate_files(summary, findings);
  evaluate_members(summary, findings);
  add_history_findings(summary, findings);
  sort_by_urgency(findings);
  return findings;
}

std::vector<ServiceCheck> check_services(const NodeReport& report) {
  const ClusterSummary summary({report});
  std::vector<ServiceCheck> checks;
  for (const ServiceSummary& service : summary.services()) {
    if (service.report->is_hosted) {
      checks.push_back({service.report->name, service.is_available() ? service.report->not_ready
                                                                     : explain_outage(summary, service).headline});
    }
  }
  if (!report.not_ready.empty() && std::ranges::count(report.history, report.self, &Finding::member) != 0) {
    checks.push_back({"history", report.not_ready});
  }
  // Only a disk that is worse than the others counts. Load on all members must not make them all unready.
  if (report.disk.has_hung_engine && report.disk.is_slow) {
    checks.push_back({"storage", "the storage engine makes no progress"});
  }
  return checks;
}

}  // namespace quorate::health
