#include "node/health/evaluation.h"

#include <algorithm>
#include <optional>
#include <tuple>

#include "node/health/member_findings.h"
#include "node/health/service_findings.h"

namespace quorate::health {

namespace {

/// True for a service with a log of which no member knows a leader. Ranges have a recovery of their own.
bool is_leaderless(const ClusterSummary& summary, const ServiceSummary& service) {
  bool has_one_log = &service == &summary.services().front();
  for (const NodeReport& node : summary.reports()) {
    if (const ServiceReport* const its = node.find_service(*service.report)) {
      if (!its->leader.is_none()) {
        return false;
      }
      has_one_log |= !its->last_entry.index.is_none();
    }
  }
  return has_one_log && service.report->needs_leader && service.report->is_hosted;
}

/// Compares logs as an election does. A quarantined member counts too, because its disk may be the one to keep.
std::optional<Finding> find_newest_disk(const ClusterSummary& summary) {
  const auto stuck =
      std::ranges::find_if(summary.services(), [&](const auto& one) { return is_leaderless(summary, one); });
  if (stuck == summary.services().end()) {
    return std::nullopt;
  }
  const NodeReport* newest = nullptr;
  std::tuple<Term, LogIndex, LogIndex> newest_log;
  for (const NodeReport& node : summary.reports()) {
    const ServiceReport* const its = node.find_service(*stuck->report);
    if (its == nullptr || std::ranges::any_of(node.services, &ServiceReport::is_in_repair)) {
      continue;
    }
    if (const std::tuple log(its->last_entry.term, its->last_entry.index, its->commit); !newest || log > newest_log) {
      newest = &node;
      newest_log = log;
    }
  }
  if (newest == nullptr) {
    return std::nullopt;
  }
  const std::string command = newest->advice_to_continue.empty()
                                  ? "see docs/operating/one-history.md#if-no-leader-is-elected"
                                  : newest->advice_to_continue;
  return Finding{.urgency = Urgency::now,
                 .kind = std::string(kNewestDiskFinding),
                 .headline = stuck->report->name + " has no leader; of the members that responded, " +
                             summary.name_of(newest->self) + " has the newest disk",
                 .impact = "the members wait, and keep their data",
                 .advice =
                     "start all members. Only if that is impossible, or no leader is elected within a minute, "
                     "continue without the writes that this disk lacks: " +
                     command,
                 .member = newest->self};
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
    const bool is_symptom =
        finding.kind == "member_silent" || finding.kind == "not_ready" || finding.kind == "link_missing";
    return is_symptom && std::ranges::count(causes, finding.member, &Finding::member) != 0;
  });
  if (std::optional<Finding> newest = causes.empty() ? std::nullopt : find_newest_disk(summary)) {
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
