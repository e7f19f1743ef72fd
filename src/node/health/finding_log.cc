#include "node/health/finding_log.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "node/health/evaluation.h"
#include "node/health/file_findings.h"
#include "node/health/trends.h"

namespace quorate::health {
namespace {

/// True if the report has enough information to conclude that the problem in `finding` is over.
bool can_decide(const NodeReport& report, const Finding& finding) {
  if (finding.member.is_none() || finding.member == report.self) {
    return true;
  }
  const PeerReport* peer = report.find_peer(finding.member);
  const auto service = std::ranges::find(report.services, finding.service, &ServiceReport::name);
  if (peer == nullptr || !peer->is_linked) {
    return false;
  }
  return service == report.services.end() || service->leader == report.self;
}

/// True if `finding` is about a nearly full resource, and has only disappeared because the resource is now full.
bool has_worsened(const Finding& finding, const std::vector<Finding>& findings) {
  constexpr std::string_view kNearlyFull = "_nearly_full";
  if (!finding.kind.ends_with(kNearlyFull)) {
    return false;
  }
  const std::string resource = finding.kind.substr(0, finding.kind.size() - kNearlyFull.size());
  return std::ranges::count(findings, resource + "_full", &Finding::kind) != 0;
}

/// How long a problem has already lasted when its finding first appears. Not always zero, because Trends reports some
/// problems only after a delay.
Duration age_at_first_sight(const Finding& finding) {
  if (finding.kind == "member_behind") {
    return Trends::kBehind;
  }
  return finding.kind == "clock_differs" ? Trends::kClockGracePeriod : Duration();
}

}  // namespace

Duration FindingLog::grace_period_of(const Finding& finding, const NodeReport& report) const {
  if (finding.kind == "no_leader" || finding.kind == "no_majority") {
    return 2 * election_timeout_;
  }
  if (finding.kind == kStartRefusedFinding || finding.kind.ends_with("certificate_unusable")) {
    return kSilence;  // files are replaced one after the other
  }
  const PeerReport* peer = report.find_peer(finding.member);
  return peer != nullptr && !peer->is_linked ? kSilence : Duration();
}

std::vector<ConditionEvent> FindingLog::observe(Instant now, const NodeReport& report) {
  const std::vector<Finding> findings = evaluate(ClusterSummary({report}));
  std::vector<ConditionEvent> events;
  for (auto& [resolved_message, state] : states_) {
    if (std::ranges::find(findings, resolved_message, &Finding::resolved_message) == findings.end()) {
      const bool was_reported = std::exchange(state.is_reported, false);
      if (was_reported && can_decide(report, state.finding) && !has_worsened(state.finding, findings)) {
        events.push_back({.finding = state.finding, .is_over = true, .since = *state.since});
      }
      state.since.reset();
    }
  }
  for (const Finding& finding : findings) {
    if (finding.resolved_message.empty()) {
      continue;
    }
    State& state = states_[finding.resolved_message];
    state.finding = finding;
    state.since = state.since.value_or(now - age_at_first_sight(finding));
    const bool is_repeated = state.reported && now - *state.reported < kRepeatInterval;
    if (!state.is_reported && !is_repeated && now - *state.since >= grace_period_of(finding, report)) {
      state.is_reported = true;
      state.reported = now;
      events.push_back({.finding = finding, .since = *state.since});
    }
  }
  std::erase_if(states_, [now](const auto& entry) {
    const State& state = entry.second;
    return !state.since && (!state.reported || now - *state.reported >= kRepeatInterval);
  });
  return events;
}

std::vector<Finding> FindingLog::present() const {
  std::vector<Finding> findings;
  for (const auto& [resolved_message, state] : states_) {
    if (state.is_reported) {
      findings.push_back(state.finding);
    }
  }
  return findings;
}

}  // namespace quorate::health
