#include "node/health/service_findings.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/name_list.h"
#include "base/quoting.h"
#include "base/text.h"

namespace quorate::health {
namespace {

Finding explain_lost_majority(const ClusterSummary& summary, const ServiceSummary& service) {
  const ServiceReport& report = *service.report;
  Finding finding{.kind = "no_majority",
                  .headline = report.name + " has " + describe_outage(summary, service),
                  .impact = "its clients cannot write or make linearizable reads"};
  if (service.working.size() == 1 && service.idle.empty()) {
    finding.impact = summary.names_of(service.working) + " is cut off, or all others are down; " + finding.impact;
  }
  finding.impact += describe_survivors(summary, service);
  std::vector<std::string> steps;
  if (!service.idle.empty()) {
    steps.push_back("start " + summary.names_of(service.idle) + " with " + report.start_hint);
  }
  std::vector<NodeId> silent;
  std::vector<NodeId> refused;
  for (const NodeId member : service.down) {
    (summary.refusal_of(member) == nullptr ? silent : refused).push_back(member);
  }
  if (!silent.empty()) {
    steps.push_back("start " + summary.names_of(silent) + ", or repair the network");
  }
  if (!refused.empty()) {
    steps.push_back("see the findings for " + summary.names_of(refused));
  }
  for (const std::string& step : steps) {
    finding.advice += (finding.advice.empty() ? "" : "; ") + step;
  }
  finding.last_resort = report.recovery_advice;
  finding.is_server_advice = report.is_server_advice;
  constexpr std::string_view kPlace = "ENDPOINT";
  const std::vector<const NodeReport*> survivors = summary.survivors_of(service);
  if (const std::size_t at = finding.last_resort.find(kPlace); at != std::string::npos && !survivors.empty()) {
    finding.last_resort.replace(at, kPlace.size(), shell_word(survivors.front()->endpoint));
  }
  finding.advice += ". Only if they are permanently lost: " + finding.last_resort;
  return finding;
}

Finding explain_missing_leader(const ClusterSummary& summary, const ServiceSummary& service) {
  const ServiceReport& report = *service.report;
  const bool sees_all = std::ranges::all_of(service.working, [&summary](NodeId member) {
    return summary.report_of(member) != nullptr && summary.report_of(member)->names_all_services;
  });
  const bool may_be_idle = !sees_all && &service != &summary.services().front() && !report.start_hint.empty();
  return {
      .kind = "no_leader",
      .headline = report.name + " has " + describe_outage(summary, service),
      .impact = "its clients cannot write or make linearizable reads",
      .advice = "no action is needed if an election has just begun. Otherwise check the logs of the other members: " +
                (may_be_idle ? "were they started with " + report.start_hint + "? Run `quorate doctor` to check"
                             : "can they reach each other, and do their disks work?"),
      .is_server_advice = may_be_idle};
}

/// Returns the finding for a service that none of the queried members runs, although they have its data.
Finding explain_unused_data(const ClusterSummary& summary, const ServiceReport& service) {
  std::vector<NodeId> holders;
  for (const NodeReport& node : summary.reports()) {
    if (node.find_service(service) != nullptr) {
      holders.push_back(node.self);
    }
  }
  const bool sees_all = std::ranges::all_of(summary.members(), [&summary](NodeId member) {
    return summary.report_of(member) != nullptr && summary.report_of(member)->names_all_services;
  });
  const std::string names = summary.names_of(holders);
  return {.urgency = sees_all ? Urgency::now : Urgency::soon,
          .kind = "service_not_running",
          .headline = service.name + " does not run on " + names + ", although its data is present",
          .impact = sees_all ? "no member serves its clients"
                             : "the service has no vote and serves no clients on that member",
          .advice = "start " + names + " with " + service.start_hint +
                    ", as before. If it is no longer needed, its data is removed when a member is replaced",
          .resolved_message = service.name + " runs again"};
}

void evaluate_idle_members(const ClusterSummary& summary, const ServiceSummary& service,
                           std::vector<Finding>& findings) {
  if (service.idle.empty() || !(service.has_quorum || service.is_available())) {
    return;  // the finding about the lost majority already names these members
  }
  const std::string names = summary.names_of(service.idle);
  findings.push_back({.kind = "service_not_running",
                      .headline = service.report->name + " does not run on " + names,
                      .impact = describe_fault_tolerance(service),
                      .advice = "start " + names + " with " + service.report->start_hint});
}

/// Lists each distinct value of `settings` and the members that have it, omitting the items that are common to all.
/// Empty if the members agree.
std::string describe_differences(const ClusterSummary& summary, const ServiceSummary& service,
                                 std::string ServiceReport::* settings) {
  std::map<std::string, std::vector<NodeId>> members;
  for (const NodeReport& node : summary.reports()) {
    const ServiceReport* its = node.find_service(*service.report);
    if (its != nullptr && !(its->*settings).empty()) {
      members[its->*settings].push_back(node.self);
    }
  }
  std::string all;
  for (const auto& [setup, nodes] : members) {
    std::vector<std::string> items = copies_of(split_items(setup));
    std::erase_if(items, [&members](const std::string& item) {
      return std::ranges::all_of(members, [&](const auto& one) { return (one.first + ",").contains(item + ","); });
    });
    all +=
        (all.empty() ? "" : "; ") + (items.empty() ? setup : join(items, ", ")) + " (" + summary.names_of(nodes) + ")";
  }
  return members.size() < 2 ? "" : all;
}

void evaluate_policies(const ClusterSummary& summary, const ServiceSummary& service, std::vector<Finding>& findings) {
  if (const std::string all = describe_differences(summary, service, &ServiceReport::policy); !all.empty()) {
    findings.push_back(
        {.urgency = Urgency::later,
         .kind = "settings_differ",
         .headline = "the members have different settings for " + service.report->name + ": " + all,
         .impact = "the data is safe, but behavior depends on which member leads or gets the request",
         .advice = "no action is needed during a rolling restart; otherwise start all members with the same values"});
  }
}

/// Adds a finding and returns true if the members differ in settings of the service that must be the same everywhere
/// (ServiceReport::setup).
bool evaluate_setups(const ClusterSummary& summary, const ServiceSummary& service, std::vector<Finding>& findings) {
  const std::string all = describe_differences(summary, service, &ServiceReport::setup);
  if (all.empty()) {
    return false;
  }
  findings.push_back({.urgency = Urgency::now,
                      .kind = "setups_differ",
                      .headline = "the members run " + service.report->name + " differently: " + all,
                      .impact = "they do not replicate the same data, and fault tolerance is lower than it appears",
                      .advice = "start all members with the same value. If a member refuses that, replace it: "
                                "docs/operating/membership.md"});
  return true;
}

void evaluate_progress(const ClusterSummary& summary, const ServiceSummary& service, std::vector<Finding>& findings) {
  const ServiceReport& report = *service.report;
  for (const Progress& progress : report.progress) {
    if (!progress.is_behind || std::ranges::find(service.idle, progress.node) != service.idle.end()) {
      continue;
    }
    const std::string member = "member " + summary.name_of(progress.node);
    const bool may_be_idle = summary.report_of(progress.node) == nullptr && &service != &summary.services().front() &&
                             !report.start_hint.empty();
    findings.push_back(
        {.kind = "member_behind",
         .headline = member + " is behind by " + std::to_string(report.commit.value() - progress.match.value()) +
                     " entries of " + report.name,
         .impact =
             "it lacks everything that was committed since then; if the leader fails, it cannot become the leader",
         .advice = "check its log, its disk and its network connectivity" +
                   (may_be_idle ? ". Was it started with " + report.start_hint + "?" : ""),
         .resolved_message = member + " has caught up with " + report.name,
         .member = progress.node});
  }
}

/// Reports members that know no leader although the service has one. Skips members that are starting, cut off from the
/// leader or waiting for repair, because other rules report those.
void evaluate_followers(const ClusterSummary& summary, const ServiceSummary& service, std::vector<Finding>& findings) {
  for (const NodeReport& node : summary.reports()) {
    const ServiceReport* its = node.find_service(*service.report);
    const PeerReport* leader = node.find_peer(service.report->leader);
    const bool lacks_leader = its != nullptr && its->is_hosted && its->leader.is_none();
    const bool is_unexplained = lacks_leader && !its->is_in_repair && node.not_ready.empty();
    const bool reaches_leader = leader != nullptr && leader->is_linked;
    if (is_unexplained && reaches_leader) {
      findings.push_back({.kind = "member_without_leader",
                          .headline = "member " + node.name + " has no known leader for " + its->name + ", although " +
                                      leader->name + " leads",
                          .impact = "it does not serve the clients of " + its->name,
                          .advice = "no action is needed if it has just started or joined; otherwise check its log",
                          .member = node.self});
    }
  }
}

void evaluate_replica(const NodeReport& node, const ServiceReport& service, bool is_backup_overdue,
                      std::vector<Finding>& findings) {
  const std::string where = service.name + " on " + node.name;
  const bool is_rejoining = std::ranges::count(node.history, kRejoinFinding, &Finding::kind) != 0;
  if (service.is_in_repair && !is_rejoining) {
    findings.push_back({.urgency = Urgency::now,
                        .kind = "log_in_repair",
                        .headline = "the log of " + where + " is damaged",
                        .impact = "the member cannot become leader until its peers have repaired its log",
                        .advice = "start all other members; see docs/operating/failures.md#damaged-log",
                        .member = node.self});
  }
  for (const ReachedLimit& limit : service.limits) {
    findings.push_back(
        {.urgency = Urgency::now,
         .kind = "limit_reached",
         .headline = where + " refuses " + (limit.who.empty() ? "new clients" : "clients at " + limit.who) +
                     ": the limit of " + std::to_string(limit.limit) + " " + limit.what + " is reached",
         .impact = "new connections are closed immediately; existing connections are not affected",
         .advice =
             "look for a client that does not close its connections" +
             (limit.setting.empty() ? ", or spread the clients over more members" : ", or raise " + limit.setting),
         .resolved_message = where + " is below its limit of " + limit.what + " again",
         .member = node.self});
  }
  for (const Finding& alarm : service.alarms) {
    // `resolved_message` is a problem's key: several problems may have one kind, and the counts in a headline may
    // briefly differ between members.
    const auto is_same = [&alarm](const Finding& one) {
      return one.headline == alarm.headline ||
             (!alarm.resolved_message.empty() && one.resolved_message == alarm.resolved_message);
    };
    const bool is_outdated = alarm.kind == kBackupFinding && !is_backup_overdue;
    if (!is_outdated && std::ranges::none_of(findings, is_same)) {
      findings.push_back(alarm);
    }
  }
}

}  // namespace

std::string describe_survivors(const ClusterSummary& summary, const ServiceSummary& service) {
  const std::vector<const NodeReport*> survivors = summary.survivors_of(service);
  if (survivors.empty()) {
    return {};
  }
  const NodeReport& newest = *survivors.front();
  const ServiceReport& its = *newest.find_service(*service.report);
  std::vector<std::string> names;
  for (const NodeReport* node : survivors) {
    names.push_back(summary.name_of(node->self));
  }
  std::ranges::sort(names);
  const std::string who = survivors.size() == 1 ? "Only " + names.front() + " is reachable; it"
                                                : list_of_names(names) + " are reachable; " + newest.name;
  const std::string end = its.revision > 0 ? "revision " + std::to_string(its.revision)
                                           : "log index " + std::to_string(its.log.last.index.value());
  return ". " + who + " has the data up to " + end +
         ". If the other members are permanently lost, later writes are lost with them";
}

bool has_only_write_quorum(const ServiceSummary& service) {
  const ServiceReport& report = *service.report;
  const consensus::Membership& members = report.membership;
  const bool has_leader = report.needs_leader && std::ranges::count(service.working, report.leader) != 0;
  return !service.has_quorum && has_leader && !members.is_joint() && members.weights.empty() &&
         service.working.size() >= report.quorum_sizes.phase_2_of(members.voters.size());
}

std::string_view availability_of(const ServiceSummary& service) {
  if (!service.report->is_hosted) {
    return "not running";
  }
  // A leader keeps its role for a moment after it has lost its quorum.
  const bool lacks_voters = !service.has_quorum && !service.down.empty() && !has_only_write_quorum(service);
  if (!service.is_available() || lacks_voters) {
    return "down";
  }
  return service.has_unavailable_groups ? "partly unavailable" : kAvailable;
}

std::string describe_unavailable_groups(const ClusterSummary& summary) {
  std::vector<std::string> names;
  for (const ServiceSummary& service : summary.services()) {
    if (service.has_unavailable_groups) {
      names.push_back(service.report->name);
    }
  }
  return names.empty() ? "" : "some keys of " + list_of_names(names) + " can be neither read nor written";
}

std::string describe_fault_tolerance(const ServiceSummary& service) {
  const char* consequence = ": if one more fails, nothing can be written";
  if (has_only_write_quorum(service)) {
    consequence = ": writes continue, but no new leader can be elected, so do not restart the leader";
  } else if (!service.has_quorum) {
    consequence = ": nothing can be written";
  } else if (service.lacks_space) {
    consequence = ": too few of them have space, so writes that add data are refused";
  } else if (service.tolerated_failures > 0) {
    consequence = ": the cluster continues to work";
  }
  return service.count_text() + consequence;
}

std::string describe_outage(const ClusterSummary& summary, const ServiceSummary& service) {
  if (service.has_quorum) {
    return "no leader: " + service.count_text();
  }
  return (service.report->needs_leader ? "no majority and no leader: " : "no majority: ") + service.count_text() +
         (service.idle.empty() ? "" : "; not running it: " + summary.names_of(service.idle));
}

Finding explain_outage(const ClusterSummary& summary, const ServiceSummary& service) {
  const ServiceReport& report = *service.report;
  Finding finding;
  if (report.membership.voters.empty()) {
    finding = {.kind = "no_leader",
               .headline = report.name + " has no leader here: this member has not been added to it yet",
               .impact = "this member does not serve its clients",
               .advice = "no action is needed if it has just joined; otherwise check all members: `quorate doctor`",
               .is_server_advice = true};
  } else {
    finding = service.has_quorum ? explain_missing_leader(summary, service) : explain_lost_majority(summary, service);
  }
  finding.urgency = Urgency::now;
  finding.resolved_message = report.name + (report.needs_leader ? " has a leader again" : " has a majority again");
  return finding;
}

void evaluate_service(const ClusterSummary& summary, const ServiceSummary& service, std::vector<Finding>& findings) {
  const std::size_t first = findings.size();
  if (!service.report->is_hosted) {
    findings.push_back(explain_unused_data(summary, *service.report));
  } else if (!service.is_available() && summary.is_up(summary.reports().front().self)) {
    // Report an outage only if the reporting member itself counts as up. If the others reject its connections, it
    // cannot know whether the service works.
    findings.push_back(explain_outage(summary, service));
  }
  if (!evaluate_setups(summary, service, findings)) {
    evaluate_idle_members(summary, service, findings);
    evaluate_followers(summary, service, findings);
  }
  evaluate_policies(summary, service, findings);
  evaluate_progress(summary, service, findings);
  const bool is_backup_overdue = summary.is_backup_overdue(service);
  for (const NodeReport& node : summary.reports()) {
    if (const ServiceReport* its = node.find_service(*service.report)) {
      evaluate_replica(node, *its, is_backup_overdue, findings);
    }
  }
  for (std::size_t i = first; i < findings.size(); ++i) {
    findings[i].service = service.report->name;
  }
}

}  // namespace quorate::health
