#include "cluster/health_evaluation.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/name_list.h"
#include "etcd/hosting/health_findings.h"
#include "node/health/evaluation.h"
#include "node/health/link_refusals.h"

namespace quorate {
namespace {

bool is_endpoint_of(const v1::MemberDescription& member, const std::string& endpoint) {
  return std::ranges::any_of(member.client_urls(),
                             [&](const std::string& url) { return endpoint_of_url(url) == endpoint; });
}

/// Builds a health report for a node that did not send one, because it is still catching up.
/// The report covers only the etcd API.
health::NodeReport partial_report(const MembershipView& view) {
  health::ServiceReport etcd = etcd::etcd_health(view.node.revision());
  etcd.first_group = GroupId(1);
  etcd.leader = NodeId(view.leader);
  etcd.term = Term(view.node.term());
  etcd.commit = LogIndex(view.commit);
  etcd.quorum_sizes = view.quorum_sizes;
  for (const v1::Alarm& alarm : view.node.alarms()) {
    etcd.alarms.push_back(etcd::etcd_alarm(alarm.name() == "NOSPACE", view.label(alarm.member())));
  }
  health::NodeReport report{.self = NodeId(view.node.id()),
                            .name = view.label(view.node.id()),
                            .not_ready = view.node.not_ready(),
                            .names_all_services = false};
  for (const v1::MemberDescription& member : view.members) {
    const NodeId id(member.id());
    if (std::ranges::find(view.outgoing_voters, member.id()) != view.outgoing_voters.end()) {
      etcd.membership.outgoing_voters.push_back(id);
    }
    if (view.votes(member.id()) || !etcd.membership.is_voter(id)) {
      (view.votes(member.id()) ? etcd.membership.voters : etcd.membership.learners).push_back(id);
    }
    if (id != report.self) {
      report.peers.push_back({.node = id,
                              .name = view.label(member.id()),
                              .urls = list_of_names({member.peer_urls().begin(), member.peer_urls().end()}),
                              .has_started = !member.name().empty(),
                              .is_linked = !member.unreachable()});
    }
  }
  report.services.push_back(std::move(etcd));
  return report;
}

/// True if `other` comes from a node of a different cluster than `view`. `view` must be the result of best_view().
bool is_foreign(const MembershipView& view, const MembershipView& other) {
  if (&view == &other) {
    return false;
  }
  const bool is_member = view.find(other.node.id()) != nullptr;
  const bool has_other_cluster_id = view.health && other.health && view.health->cluster != other.health->cluster;
  return !is_member || has_other_cluster_id;
}

/// True if two processes claim to be the same member. Clusters bootstrapped with the same flags have the same ids.
bool are_duplicate_members(const MembershipView& one, const MembershipView& other) {
  return one.node.id() == other.node.id() && one.health && other.health && one.health->process != other.health->process;
}

/// Returns one report for each member that responded. The report from `view` comes first.
std::vector<health::NodeReport> reports_of(const MembershipView& view, const std::vector<NodeResponse>& responses) {
  std::vector<health::NodeReport> reports;
  for (const bool is_best : {true, false}) {
    for (const NodeResponse& response : responses) {
      if (!response.view || (&*response.view == &view) != is_best) {
        continue;
      }
      // Several endpoints may lead to the same member.
      const bool is_reported =
          std::ranges::find(reports, NodeId(response.view->node.id()), &health::NodeReport::self) != reports.end();
      if (is_reported || is_foreign(view, *response.view)) {
        continue;
      }
      reports.push_back(response.view->health ? *response.view->health : partial_report(*response.view));
      reports.back().endpoint = response.endpoint;
      if (response.view->members.empty()) {
        reports.back().name = view.label(response.view->node.id());
      }
    }
  }
  return reports;
}

/// Reports a member that did not respond to this client, and why the query failed. The health rules cannot do this,
/// because they see only the connections between members.
void check_silent_member(const v1::MemberDescription& member, const std::vector<NodeResponse>& responses,
                         ClusterHealth& health) {
  const auto failed = std::ranges::find_if(responses, [&member](const NodeResponse& response) {
    return !response.view && is_endpoint_of(member, response.endpoint);
  });
  const std::string reason = failed == responses.end() ? "" : ": " + failed->view.error().without_advice();
  const std::string silent = health::unreachable_headline(member.name());
  if (health.summary.is_up(NodeId(member.id()))) {
    health.findings.push_back({.kind = "client_url_unreachable",
                               .headline = silent + reason + " (but other members are connected to it)",
                               .impact = "the member is running, but clients that use this address cannot connect",
                               .advice = "check --advertise-client-urls of " + member.name() +
                                         ", and the network path from here to that address"});
  }
  const std::string link = health::cause_of(health.summary.peer_of(NodeId(member.id())));
  for (Finding& finding : health.findings) {
    if (finding.kind == "member_silent" && finding.member == NodeId(member.id()) && failed != responses.end()) {
      finding.headline = silent + reason + (link.empty() ? "" : " (its peer URL" + link + ")");
    }
  }
}

void check_endpoint(const MembershipView& view, const std::vector<NodeResponse>& responses,
                    const NodeResponse& response, std::vector<Finding>& findings) {
  if (!response.view) {
    const auto is_known = [&](const v1::MemberDescription& member) {
      return is_endpoint_of(member, response.endpoint);
    };
    if (std::ranges::none_of(view.members, is_known)) {
      findings.push_back({.urgency = Urgency::later,
                          .kind = "wrong_endpoint",
                          // Show the connection error without claiming that this is not a member: a member may listen
                          // on an address that it does not advertise.
                          .headline = response.view.error().text,
                          .impact = "clients cannot connect to this address",
                          .advice = "correct --endpoints"});
    }
    return;
  }
  const NodeResponse& first = *response_of(responses, response.view->node.id());
  const std::optional<health::NodeReport>& its = response.view->health;
  const bool has_our_cluster_id = its && view.health && its->cluster == view.health->cluster;
  if (is_foreign(view, *response.view) && has_our_cluster_id) {
    findings.push_back({.kind = "former_member",
                        .headline = response.endpoint + " (" + its->name + ") is no longer a member of the cluster",
                        .impact = "its data is stale, and its clients cannot write",
                        .advice = "remove it from the clients' endpoints. It exits once no service needs it"});
  } else if (is_foreign(view, *response.view)) {
    findings.push_back(
        {.urgency = Urgency::now,
         .kind = "foreign_endpoint",
         .headline = response.endpoint + " does not belong to the same cluster as " + view.label(view.node.id()),
         .impact = "clients that use all these endpoints write to different clusters, and do not see each other's data",
         .advice = "to form one cluster, all members need the same --initial-cluster, listing every member, and the "
                   "same --initial-cluster-token. Keep the cluster with the correct data, and add the other nodes to "
                   "it with empty data directories: `quorate member add`. Otherwise, correct --endpoints"});
  } else if (are_duplicate_members(*first.view, *response.view)) {
    findings.push_back(
        {.urgency = Urgency::now,
         .kind = "same_member",
         .headline = first.endpoint + " and " + response.endpoint + " are two processes that both claim to be member " +
                     view.label(response.view->node.id()),
         .impact = "one is running on a copy, or each bootstrapped its own cluster. Their clients see different data",
         .advice = "keep the one with the correct data. Move the other's directory aside, and add it as a new member "
                   "with its own --name and --initial-advertise-peer-urls: `quorate member add`"});
  }
}

}  // namespace

const NodeResponse* response_of(const std::vector<NodeResponse>& responses, std::uint64_t member) {
  const auto found = std::ranges::find_if(responses, [member](const NodeResponse& response) {
    return response.view && response.view->node.id() == member;
  });
  return found == responses.end() ? nullptr : &*found;
}

bool can_be_queried(const v1::MemberDescription& member) {
  return !std::ranges::all_of(member.client_urls(), [](const std::string& url) { return url.starts_with("unix"); });
}

ClusterHealth evaluate_health(const std::vector<NodeResponse>& responses) {
  const MembershipView& view = *best_view(responses);
  ClusterHealth health{.summary = health::ClusterSummary(reports_of(view, responses)), .findings = {}};
  health.findings = health::evaluate(health.summary);
  for (const v1::MemberDescription& member : view.members) {
    if (response_of(responses, member.id()) == nullptr && can_be_queried(member)) {
      check_silent_member(member, responses, health);
    }
  }
  for (const NodeResponse& response : responses) {
    check_endpoint(view, responses, response, health.findings);
  }
  sort_by_urgency(health.findings);
  return health;
}

}  // namespace quorate
