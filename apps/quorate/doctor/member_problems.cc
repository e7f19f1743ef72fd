#include "doctor/member_problems.h"

#include <algorithm>
#include <string>
#include <utility>

#include "server/command_line/output.h"
#include "server/health/condition_report.h"

namespace quorate {
namespace {

using server::Condition;

bool is_endpoint_of(const MemberLine& member, const std::string& endpoint) {
  return std::ranges::any_of(member.client_urls,
                             [&](const std::string& url) { return url.ends_with("//" + endpoint); });
}

/// How many members a node of the cluster reaches, for the texts of the server's conditions.
server::NodeFacts reach_of(const MembershipView& view, const std::vector<NodeAnswer>& answers) {
  server::NodeFacts facts;
  facts.voters = view.voters.size();
  facts.needed = view.quorum_sizes.larger_of(facts.voters);
  facts.reachable = static_cast<std::size_t>(std::ranges::count_if(view.members, [&](const MemberLine& member) {
    return view.votes(member.id) && (!member.unreachable || answer_of(answers, member.id) != nullptr);
  }));
  return facts;
}

/// Which members still have the data, and what they lack if the others never come back.
std::string describe_survivors(const MembershipView& view, const std::vector<NodeAnswer>& answers,
                               const NodeAnswer& newest) {
  std::vector<std::string> names;
  for (const MemberLine& member : view.members) {
    if (answer_of(answers, member.id) != nullptr) {
      names.push_back(view.label(member.id));
    }
  }
  const std::string revision = std::to_string(newest.view->node.revision);
  return (names.size() == 1 ? "only " + names.front() + " answers; it"
                            : list_of_members(names) + " answer; " + view.label(newest.view->node.id)) +
         " has the data up to revision " + revision +
         ". If the other members are lost for good, later writes are lost with them";
}

Finding explain_lost_leader(const MembershipView& view, const std::vector<NodeAnswer>& answers) {
  const server::NodeFacts facts = reach_of(view, answers);
  Finding finding{.urgency = Urgency::now, .kind = "no_leader", .headline = describe_lost_leader(view)};
  finding.means = "writes and linearizable reads are refused";
  if (facts.reachable >= facts.needed) {
    finding.advice = server::advice_for({.condition = Condition::no_leader, .member = {}, .since = {}}, facts);
    return finding;
  }
  const NodeAnswer* newest = nullptr;
  std::vector<std::string> absent;
  for (const MemberLine& member : view.members) {
    const NodeAnswer* answer = answer_of(answers, member.id);
    if (answer == nullptr) {
      absent.push_back(view.label(member.id));
    } else if (newest == nullptr || answer->view->node.revision > newest->view->node.revision) {
      newest = answer;
    }
  }
  finding.kind = "no_majority";
  finding.means += newest == nullptr ? "" : ". " + describe_survivors(view, answers, *newest);
  finding.advice =
      "start " + (absent.empty() ? "the other members" : list_of_members(absent)) + ", or repair the network to them";
  if (newest != nullptr) {
    finding.advice +=
        ". Only if they are lost for good: do not restart the survivors, run `quorate snapshot save FILE "
        "--endpoints " +
        newest->endpoint + "`, and go on with \"When the majority is lost for good\" in docs/operating/operations.md";
  }
  return finding;
}

/// Says whether a member that did not answer is down or only unreachable from here.
Finding explain_silence(const std::vector<NodeAnswer>& answers, const MembershipView& view, const MemberLine& member) {
  if (member.name.empty()) {
    return {.urgency = Urgency::later,
            .kind = "never_started",
            .headline = "member " + hex_text(member.id) + " was added and never started",
            .means = view.votes(member.id) ? "it counts as a member that is down" : "it does not count for a majority",
            .advice = "start it with --initial-cluster-state=existing, or remove it: `quorate member remove " +
                      hex_text(member.id) + "`"};
  }
  std::string why;
  for (const NodeAnswer& answer : answers) {
    if (!answer.view && is_endpoint_of(member, answer.endpoint)) {
      const std::string& text = answer.view.error().text;
      why = ": " + text.substr(0, text.find(';'));  // without the advice on --endpoints
    }
  }
  Finding finding{.kind = "member_silent", .headline = "member " + member.name + " does not answer" + why};
  if (member.unreachable) {
    const server::ConditionEvent event{.condition = Condition::member_silent, .member = {}, .since = {}};
    finding.means = server::meaning_of(event, reach_of(view, answers));
    finding.advice = server::advice_for(event, {});
  } else {
    finding.kind = "client_url_unreachable";
    finding.headline += " (but " + view.label(view.node.id) + " reaches it)";
    finding.means = "the member runs, but clients that use this address fail";
    finding.advice = "check --advertise-client-urls of " + member.name + ", and the network from here to that address";
  }
  return finding;
}

/// `warning`: a line that the node reports of itself.
Finding explain_warning(const std::string& name, const std::string& warning) {
  Finding finding{.kind = "warning", .headline = "member " + name + " says: " + warning, .advice = "look at its log"};
  if (const std::optional<Condition> condition = server::condition_of(warning)) {
    const server::ConditionEvent event{.condition = *condition, .member = {}, .since = {}};
    finding.urgency = condition == Condition::clock_differs ? Urgency::later : Urgency::soon;
    finding.kind = server::condition_name(*condition);
    finding.means = server::meaning_of(event, {});
    finding.advice = server::advice_for(event, {});
  }
  return finding;
}

Finding explain_alarm(const std::string& name, const std::string& member) {
  Finding finding{.urgency = Urgency::now,
                  .kind = "alarm",
                  .headline = "alarm " + name + ", raised by member " + member +
                              ": writes are refused (`etcdctl alarm disarm` when the cause is gone)"};
  if (const std::optional<Condition> condition = server::condition_of(finding.headline)) {
    const server::ConditionEvent event{.condition = *condition, .member = {}, .since = {}};
    finding.kind = server::condition_name(*condition);
    finding.means = server::meaning_of(event, {});
    finding.advice = server::advice_for(event, {});
  }
  return finding;
}

void add_once(std::vector<Finding>& findings, Finding finding) {
  if (std::ranges::find(findings, finding.headline, &Finding::headline) == findings.end()) {
    findings.push_back(std::move(finding));
  }
}

/// Adds the problems that the node reports about itself and the cluster.
void add_problems_of(const MembershipView& view, const NodeView& node, std::vector<Finding>& findings) {
  const std::string name = view.label(node.id);
  if (!node.not_ready.empty()) {
    findings.push_back({.urgency = Urgency::soon,
                        .kind = "not_ready",
                        .headline = "member " + name + " is not ready: " + node.not_ready,
                        .means = "it does not serve clients",
                        .advice = "nothing if it has just started; else look at its log"});
  }
  for (const std::string& warning : node.warnings) {
    findings.push_back(explain_warning(name, warning));
  }
  for (const auto& [raised_by, alarm] : node.alarms) {
    add_once(findings, explain_alarm(alarm, view.label(raised_by)));
  }
}

}  // namespace

const NodeAnswer* answer_of(const std::vector<NodeAnswer>& answers, std::uint64_t member) {
  const auto found = std::ranges::find_if(
      answers, [member](const NodeAnswer& answer) { return answer.view && answer.view->node.id == member; });
  return found == answers.end() ? nullptr : &*found;
}

std::vector<Finding> find_member_problems(const MembershipView& view, const std::vector<NodeAnswer>& answers) {
  std::vector<Finding> findings;
  if (!describe_lost_leader(view).empty()) {
    findings.push_back(explain_lost_leader(view, answers));
  }
  for (const MemberLine& member : view.members) {
    if (const NodeAnswer* answer = answer_of(answers, member.id)) {
      add_problems_of(view, answer->view->node, findings);
    } else {
      findings.push_back(explain_silence(answers, view, member));
    }
  }
  for (const NodeAnswer& answer : answers) {
    const auto is_known = [&](const MemberLine& member) { return is_endpoint_of(member, answer.endpoint); };
    if (!answer.view && std::ranges::none_of(view.members, is_known)) {
      findings.push_back({.urgency = Urgency::later,
                          .kind = "wrong_endpoint",
                          .headline = answer.view.error().text,  // or another address of a member
                          .means = "clients with this address cannot use it",
                          .advice = "correct --endpoints"});
    } else if (answer.view && view.find(answer.view->node.id) == nullptr) {
      findings.push_back({.urgency = Urgency::later,
                          .kind = "foreign_endpoint",
                          .headline = answer.endpoint + " is no member of this cluster, or an older version that does "
                                                        "not say who it is",
                          .means = "clients with all these endpoints would see the data of several clusters",
                          .advice = "name only endpoints of one cluster"});
    }
  }
  return findings;
}

}  // namespace quorate
