#include "doctor/diagnosis/diagnosis.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <functional>
#include <iterator>
#include <limits>
#include <string_view>
#include <utility>

#include "base/name_list.h"
#include "node/health/evaluation.h"
#include "node/health/file_findings.h"
#include "node/health/member_findings.h"
#include "node/health/service_findings.h"

namespace quorate::doctor {
namespace {

using namespace std::string_view_literals;

/// They say that a member does not keep up, but not why.
constexpr std::array kLagKinds{"not_ready"sv, "member_behind"sv, "member_without_leader"sv, "member_slow"sv};
constexpr std::array kLagCauseKinds{"disk_full"sv,     "memory_full"sv,  "inodes_full"sv, "engine_hung"sv,
                                    "log_in_repair"sv, "link_missing"sv, "disk_slow"sv,   "cpu_limit_reached"sv};
constexpr std::array kHistoryKinds{kRollbackFinding, kForkFinding, kQuarantineFinding, kRejoinFinding,
                                   kNewestDiskFinding};
constexpr std::array kWarningKinds{"member_restarts"sv, "settings_differ"sv, kBackupFinding, kBackupFailureFinding,
                                   kStandbyFinding};
/// The kinds of the alarms during which a service refuses requests on all members, and those requests.
constexpr std::array kRefusingAlarms{std::pair{"alarm_corrupt"sv, "all writes"sv},
                                     std::pair{"alarm_no_space"sv, "writes that add data"sv}};
/// The members of these findings may wait for all voters.
constexpr std::array kWaitingKinds{kRollbackFinding, kRejoinFinding, kNewestDiskFinding, "log_in_repair"sv};
/// In the advice for a refused member, these words begin the sentence on replacing it.
constexpr std::string_view kIfReplaced = ". If ";

bool has_kind(const Finding& finding, const auto& kinds) { return std::ranges::count(kinds, finding.kind) != 0; }

/// Removes the findings that fulfill the condition, and returns them.
std::vector<Finding> take_findings(std::vector<Finding>& findings,
                                   const std::function<bool(const Finding&)>& condition) {
  const auto taken = std::ranges::stable_partition(findings, std::not_fn(condition));
  std::vector<Finding> result(std::move_iterator(taken.begin()), std::move_iterator(taken.end()));
  findings.erase(taken.begin(), taken.end());
  return result;
}

/// Joins the outages that differ only in their service: "one and two have no leader: ...".
std::vector<Finding> merge_outages(const ClusterSummary& summary, const std::vector<Finding>& findings) {
  std::vector<Finding> merged;
  std::map<std::string, std::pair<std::size_t, std::vector<std::string>>> outages;  // position and services, by state
  for (const Finding& finding : findings) {
    const auto service = std::ranges::find(summary.services(), finding.service,
                                           [](const ServiceSummary& one) { return one.report->name; });
    const bool is_outage = finding.kind == "no_majority" || finding.kind == "no_leader";
    if (!is_outage || service == summary.services().end() || service->report->membership.voters.empty()) {
      merged.push_back(finding);
      continue;
    }
    const std::string state = describe_outage(summary, *service);
    auto& [position, services] = outages[state];
    services.push_back(finding.service);
    if (services.size() == 1) {
      position = merged.size();
      merged.push_back(finding);
    } else {
      merged[position].headline = list_of_names(services) + " have " + state;
    }
  }
  return merged;
}

/// True if the quorum needs a voter whose log is in repair. Such a voter may withhold its acknowledgments.
bool depends_on_damaged_log(const ClusterSummary& summary, const ServiceSummary& service) {
  const bool has_damage = std::ranges::any_of(summary.reports(), [&service](const NodeReport& node) {
    const ServiceReport* const its = node.find_service(*service.report);
    return its != nullptr && its->is_in_repair;
  });
  std::vector<NodeId> unreliable = service.report->membership.all_nodes();
  for (const NodeId voter : summary.reliable_among(service.working, *service.report)) {
    std::erase(unreliable, voter);
  }
  return has_damage && service.depends_on(unreliable);
}

std::string describe_partial_outage(const ClusterSummary& summary) {
  if (const ServiceSummary& first = summary.services().front(); !first.is_available()) {
    return first.report->name + " has no leader";
  }
  if (std::string groups = describe_unavailable_groups(summary); !groups.empty()) {
    return groups;
  }
  if (std::ranges::any_of(summary.services(), &ServiceSummary::lacks_space)) {
    return "writes that add data are refused";
  }
  for (const auto& [kind, refused] : kRefusingAlarms) {
    for (const ServiceSummary& service : summary.services()) {
      if (std::ranges::contains(service.report->alarms, kind, &Finding::kind)) {
        return service.report->name + " refuses " + std::string(refused);
      }
    }
  }
  return depends_on_damaged_log(summary, summary.services().front())
             ? "writes may fail until the damaged log is repaired"
             : "";
}

/// How likely it is that an absent member returns with its data, from the best case to the worst.
enum class Prospect : std::uint8_t { runs, may_be_lost, refused };

/// Members that take no part in the cluster for one cause.
struct AbsentMembers {
  std::vector<NodeId> members;
  std::optional<Absence> absence;  ///< none if the members' own finding has the cause, such as a refusal
  Problem problem;
  /// The absent members that the consequences follow from, also those of other causes.
  std::set<NodeId> jointly_missing{};

  [[nodiscard]] Prospect prospect() const {
    if (!absence) {
      return Prospect::refused;
    }
    return may_be_lost(*absence) ? Prospect::may_be_lost : Prospect::runs;
  }
  [[nodiscard]] bool includes_any(const auto& others) const {
    return std::ranges::find_first_of(members, others) != members.end();
  }
};

class Diagnoser {
 public:
  Diagnoser(const ClusterSummary& summary, const Evidence& evidence)
      : summary_(summary), evidence_(evidence), findings_(evaluate(summary)) {}

  [[nodiscard]] Diagnosis run() {
    std::ranges::copy(evaluate_query_results(summary_, evidence_.query_results), std::back_inserter(findings_));
    find_absent_members();
    attach_outages();
    attach_waiting_members();
    attach_symptoms_of_placed_groups();
    attach_faults_of_client();
    for (AbsentMembers& absent : absent_) {
      add_last_resort(absent);
      result_.problems.push_back(std::move(absent.problem));
    }

    // Their actions may wait for the absent members, so they come after those.
    add_problems(take_findings(findings_, [](const Finding& one) { return has_kind(one, kHistoryKinds); }));
    add_other_findings();
    for (const Finding& warning : evidence_.warnings) {
      result_.problems.push_back({.cause = warning, .is_warning = true});
    }
    for (Problem& problem : result_.problems) {
      for (const Finding& consequence : problem.consequences) {
        problem.cause.urgency = std::min(problem.cause.urgency, consequence.urgency);
      }
    }
    std::ranges::stable_sort(result_.problems, {},
                             [](const Problem& one) { return std::pair(one.cause.urgency, one.is_warning); });
    result_.tolerated_failures = count_tolerated_failures();
    result_.partial_outage = describe_partial_outage(summary_);
    if (result_.tolerated_failures && !result_.partial_outage.empty()) {
      result_.tolerated_failures = 0;
    }
    return std::move(result_);
  }

 private:
  void add_problems(const std::vector<Finding>& findings);
  void find_absent_members();
  [[nodiscard]] bool blame_certificate(NodeId member);
  void group_absent_members(const std::vector<NodeId>& members);
  [[nodiscard]] std::vector<NodeId> decisive_voters(const ServiceSummary& service) const;
  void attach_outages();
  void attach_waiting_members();
  void attach_symptoms_of_placed_groups();
  void attach_faults_of_client();
  void add_last_resort(AbsentMembers& absent) const;
  void add_other_findings();
  /// The first cause that concerns any of the members; null if there is none.
  [[nodiscard]] AbsentMembers* cause_among(const auto& members) {
    const auto found = std::ranges::find_if(absent_, [&](const auto& one) { return one.includes_any(members); });
    return found == absent_.end() ? nullptr : &*found;
  }
  [[nodiscard]] std::optional<std::size_t> count_tolerated_failures() const;

  const ClusterSummary& summary_;
  const Evidence& evidence_;
  std::vector<Finding> findings_;  ///< those that belong to no problem yet
  std::vector<AbsentMembers> absent_;
  Diagnosis result_;
};

void Diagnoser::add_problems(const std::vector<Finding>& findings) {
  for (const Finding& finding : findings) {
    const auto is_prefix = [&finding](const std::string& kind) { return finding.kind.starts_with(kind); };
    const bool is_warning = has_kind(finding, kWarningKinds) || std::ranges::any_of(evidence_.warning_kinds, is_prefix);
    result_.problems.push_back({.cause = finding, .is_warning = is_warning});
  }
}

void Diagnoser::find_absent_members() {
  for (const NodeId member : summary_.members()) {
    if (const std::optional<Absence> absence = find_absence(summary_, evidence_.query_results, member)) {
      result_.absences.emplace(member, *absence);
    }
  }
  // It goes without saying that an absent member falls behind.
  std::erase_if(findings_, [this](const Finding& one) {
    return has_kind(one, kLagKinds) && result_.absences.contains(one.member);
  });
  const auto has_known_cause = [this](const Finding& one) {
    const RefusalCause* const refusal = summary_.refusal_of(one.member);
    return one.kind == "never_started" || (refusal != nullptr && one.kind == refusal->kind);
  };
  for (const Finding& finding : take_findings(findings_, has_known_cause)) {
    absent_.push_back({.members = {finding.member}, .absence = {}, .problem = {.cause = finding}});
  }
  // A member's report may contain findings of any kind, about any member.
  const auto is_absence = [this](const Finding& one) {
    return (one.kind == "member_silent" || one.kind == "member_partitioned") && result_.absences.contains(one.member);
  };
  std::vector<NodeId> members;
  for (const Finding& finding : take_findings(findings_, is_absence)) {
    if (!blame_certificate(finding.member)) {
      members.push_back(finding.member);
    }
  }
  group_absent_members(members);
  // The action may be to replace a member. That needs a leader, so the members that are likeliest to return come first.
  const ServiceSummary& first = summary_.services().front();
  const bool can_replace = first.has_quorum && first.is_available();
  std::ranges::stable_sort(absent_, {}, [can_replace](const AbsentMembers& one) {
    return std::pair(can_replace ? Prospect::runs : one.prospect(), one.problem.cause.urgency);
  });
}

/// If the absent member reports a defect of its peer certificates, makes that the cause and returns true.
bool Diagnoser::blame_certificate(NodeId member) {
  std::vector<Finding> defects =
      take_findings(findings_, [member](const Finding& one) { return one.member == member && prevents_links(one); });
  for (Finding& defect : defects) {
    defect.impact = "it has no link to the other members; " + describe_loss_of(summary_, {member});
    absent_.push_back({.members = {member}, .absence = Absence::partitioned, .problem = {.cause = std::move(defect)}});
  }
  return !defects.empty();
}

void Diagnoser::group_absent_members(const std::vector<NodeId>& members) {
  const auto add = [this](Absence absence, const std::vector<NodeId>& group, Finding cause) {
    cause.impact = describe_loss_of(summary_, group);
    absent_.push_back({.members = group, .absence = absence, .problem = {.cause = std::move(cause)}});
  };
  std::set<NodeId> in_lost_zone;
  for (const auto& [name, zone] : evidence_.zones) {
    std::vector<NodeId> lost;
    for (const NodeId member : members) {
      if (zone.contains(member) && may_be_lost(result_.absences.at(member))) {
        lost.push_back(member);
      }
    }
    if (lost.size() > 1) {
      add(Absence::unreachable, lost, explain_absent_zone(summary_, name, zone.size(), lost));
      in_lost_zone.insert(lost.begin(), lost.end());
    }
  }
  std::map<Absence, std::vector<NodeId>> by_cause;
  for (const NodeId member : members) {
    if (!in_lost_zone.contains(member)) {
      by_cause[result_.absences.at(member)].push_back(member);
    }
  }
  for (const auto& [absence, group] : by_cause) {
    add(absence, group, explain_absent_members(summary_, evidence_.query_results, absence, group));
  }
}

/// The absent voters to which an outage is attributed. If the quorum returns with those that still run, these are the
/// ones, so that the action does not propose a disaster recovery.
std::vector<NodeId> Diagnoser::decisive_voters(const ServiceSummary& service) const {
  std::vector<NodeId> lost;
  std::vector<NodeId> running;
  for (const NodeId voter : service.down) {
    const bool is_lost = summary_.refusal_of(voter) != nullptr || may_be_lost(result_.absences.at(voter));
    (is_lost ? lost : running).push_back(voter);
  }
  return service.depends_on(lost) ? lost : running;
}

/// A lost majority follows from the absent voters, unless some members do not run the service: that needs another
/// action.
void Diagnoser::attach_outages() {
  for (const ServiceSummary& service : summary_.services()) {
    const std::vector<NodeId> decisive = decisive_voters(service);
    AbsentMembers* const cause = cause_among(decisive);
    if (cause == nullptr || service.has_quorum || !service.idle.empty()) {
      continue;
    }
    const bool owns_membership = &service == &summary_.services().front();
    const auto follows = [&](const Finding& one) {
      const bool is_outage = one.kind == "no_majority" && one.service == service.report->name;
      return is_outage || (owns_membership && one.kind == "not_ready");
    };
    Problem& problem = cause->problem;
    if (problem.consequences.empty() && cause->absence && !service.is_available()) {
      problem.cause.impact = "clients cannot write or make linearizable reads" +
                             (may_be_lost(*cause->absence) ? describe_survivors(summary_, service) : "");
    }
    std::ranges::move(take_findings(findings_, follows), std::back_inserter(problem.consequences));
    cause->jointly_missing.insert(decisive.begin(), decisive.end());
    // The quorum may need the members of any of the causes.
    for (AbsentMembers& absent : absent_) {
      if (absent.includes_any(service.down)) {
        absent.problem.cause.urgency = Urgency::now;
      }
    }
  }
  for (AbsentMembers& absent : absent_) {
    absent.problem.consequences = merge_outages(summary_, absent.problem.consequences);
  }
}

/// A member that has lost writes may withhold its vote until it has heard from all voters. An absent voter is then
/// urgent, and it is the cause if there is no leader although enough voters run.
void Diagnoser::attach_waiting_members() {
  const ServiceSummary& service = summary_.services().front();
  AbsentMembers* const cause = cause_among(service.down);
  if (cause == nullptr || std::ranges::find_first_of(findings_, kWaitingKinds, {}, &Finding::kind) == findings_.end()) {
    return;
  }
  for (AbsentMembers& absent : absent_) {
    if (absent.includes_any(service.down)) {
      absent.problem.cause.urgency = Urgency::now;
    }
  }
  if (!service.has_quorum || service.is_available()) {
    return;
  }
  for (Finding& newest : take_findings(findings_, [](const Finding& one) { return one.kind == kNewestDiskFinding; })) {
    cause->problem.cause.impact = "clients cannot write or make linearizable reads; " + newest.impact;
    cause->problem.consequences.push_back(std::move(newest));
    cause->jointly_missing.insert(service.down.begin(), service.down.end());
  }
}

void Diagnoser::attach_symptoms_of_placed_groups() {
  for (const PlacedGroups& groups : evidence_.placed) {
    if (AbsentMembers* const cause = cause_among(groups.holders)) {
      const auto is_symptom = [&groups](const Finding& one) { return has_kind(one, groups.symptoms); };
      std::ranges::move(take_findings(findings_, is_symptom), std::back_inserter(cause->problem.consequences));
      sort_by_urgency(cause->problem.consequences);
      std::ranges::copy_if(groups.holders, std::inserter(cause->jointly_missing, cause->jointly_missing.end()),
                           [this](NodeId holder) { return result_.absences.contains(holder); });
    }
  }
}

/// A client's finding about an absent member follows from the cause of that absence.
void Diagnoser::attach_faults_of_client() {
  for (const Finding& fault : evidence_.faults) {
    AbsentMembers* const cause = cause_among(std::array{fault.member});
    (cause == nullptr ? findings_ : cause->problem.consequences).push_back(fault);
  }
}

/// Says what to do if the members never return. The most urgent consequence knows that best. Its last resort may lose
/// writes, so the condition also names the members of other causes, whose return may make it unnecessary.
void Diagnoser::add_last_resort(AbsentMembers& absent) const {
  if (absent.prospect() == Prospect::runs) {
    return;
  }
  const std::string these = absent.members.size() == 1 ? "it is " : "they are ";
  std::vector<NodeId> all = absent.members;
  std::ranges::copy_if(absent.jointly_missing, std::back_inserter(all),
                       [&absent](NodeId member) { return std::ranges::count(absent.members, member) == 0; });
  std::ranges::sort(all, {}, [this](NodeId member) { return summary_.name_of(member); });
  const std::string subject = all.size() == absent.members.size() ? these : summary_.names_of(all) + " are all ";
  std::string& advice = absent.problem.cause.advice;
  for (const Finding& consequence : absent.problem.consequences) {
    if (!consequence.last_resort.empty()) {
      if (absent.prospect() == Prospect::refused && !summary_.services().front().is_available()) {
        advice = advice.substr(0, advice.find(kIfReplaced));  // that needs a leader
      }
      advice += ". Only if " + subject + "permanently lost: " + consequence.last_resort;
      return;
    }
  }
  if (absent.absence) {
    advice += ". Only if " + these + "permanently lost: see docs/operating/membership.md#replacing-a-member";
  }
}

void Diagnoser::add_other_findings() {
  const std::vector<Finding> lags =
      take_findings(findings_, [](const Finding& one) { return has_kind(one, kLagKinds); });
  add_problems(merge_outages(summary_, findings_));
  for (const Finding& lag : lags) {
    const auto cause = std::ranges::find_if(result_.problems, [&lag](const Problem& one) {
      return one.cause.member == lag.member && has_kind(one.cause, kLagCauseKinds);
    });
    if (cause == result_.problems.end()) {
      result_.problems.push_back({.cause = lag});
    } else {
      cause->consequences.push_back(lag);
    }
  }
}

std::optional<std::size_t> Diagnoser::count_tolerated_failures() const {
  if (!summary_.services().front().report->is_hosted) {
    return std::nullopt;  // hosted services come first, so no service runs
  }
  std::size_t tolerated = std::numeric_limits<std::size_t>::max();
  for (const ServiceSummary& service : summary_.services()) {
    if (!service.report->is_hosted) {
      continue;
    }
    if (!service.has_quorum && !has_only_write_quorum(service)) {
      return std::nullopt;
    }
    tolerated = std::min(tolerated, service.tolerated_failures);
  }
  // In the worst case, one group has a replica on each holder that is absent or unreliable.
  for (const PlacedGroups& groups : evidence_.placed) {
    const std::size_t replicas =
        std::clamp<std::size_t>(groups.holders.size(), 1, std::max<std::size_t>(groups.replicas, 1));
    const std::vector<NodeId> reliable =
        summary_.reliable_among({groups.holders.begin(), groups.holders.end()}, *summary_.services().front().report);
    const std::size_t unreliable = groups.holders.size() - reliable.size();
    const std::size_t missing = std::max<std::size_t>(unreliable, groups.lacks_replicas ? 1 : 0);
    const std::size_t minority = (replicas - 1) / 2;
    tolerated = std::min(tolerated, minority - std::min(minority, missing));
  }
  return tolerated;
}

}  // namespace

bool Diagnosis::is_healthy() const { return std::ranges::all_of(problems, &Problem::is_warning); }

std::string Diagnosis::tolerance_text() const {
  if (!tolerated_failures) {
    return "the quorum is lost";
  }
  if (!partial_outage.empty()) {
    return partial_outage;
  }
  if (*tolerated_failures == 0) {
    return "one more failure can stop writes";
  }
  return "the cluster can tolerate " + std::to_string(*tolerated_failures) +
         (*tolerated_failures == 1 ? " more failure" : " more failures");
}

Diagnosis diagnose(const ClusterSummary& summary, const Evidence& evidence) {
  return Diagnoser(summary, evidence).run();
}

}  // namespace quorate::doctor
