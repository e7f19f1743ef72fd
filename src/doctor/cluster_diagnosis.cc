#include "doctor/cluster_diagnosis.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/name_list.h"
#include "doctor/warnings.h"

namespace quorate::doctor {
namespace {

/// Builds a health report for a node that did not send one, because it is still catching up.
/// The report covers only the etcd API.
health::NodeReport partial_report(const MembershipView& view, const ProductFindings& products) {
  health::ServiceReport etcd = products.report_at(view.node.revision());
  etcd.first_group = GroupId(1);
  etcd.leader = NodeId(view.leader);
  etcd.term = Term(view.node.term());
  etcd.commit = LogIndex(view.commit);
  etcd.quorum_sizes = view.quorum_sizes;
  for (const v1::Alarm& alarm : view.node.alarms()) {
    etcd.alarms.push_back(products.alarm_of(alarm.name() == "NOSPACE", view.label(alarm.member())));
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
std::vector<health::NodeReport> reports_of(const MembershipView& view, const std::vector<NodeResponse>& responses,
                                           const ProductFindings& products) {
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
      reports.push_back(response.view->health ? *response.view->health : partial_report(*response.view, products));
      reports.back().endpoint = response.endpoint;
      if (response.view->members.empty()) {
        reports.back().name = view.label(response.view->node.id());
      }
    }
  }
  return reports;
}

bool has_expired(std::optional<std::chrono::seconds> validity) { return validity && validity->count() <= 0; }

health::Reply reply_of(const NodeResponse& response, const MemberProbe& probe) {
  if (response.view || response.view.error().is_refusal()) {
    return health::Reply::received;
  }
  const ErrorCode code = response.view.error().code;
  if (code == ErrorCode::connection_refused) {
    return health::Reply::no_listener;
  }
  if (code == ErrorCode::no_response && response.has_timed_out) {
    return health::Reply::silence;
  }
  return has_expired(probe.certificate_validity) ? health::Reply::certificate_expired : health::Reply::unknown;
}

health::QueryResult query_result_of(const v1::MemberDescription& member, const ClusterObservations& observed) {
  static const MemberProbe kNoProbe;
  const auto found = observed.probes.find(member.id());
  const MemberProbe& probe = found == observed.probes.end() ? kNoProbe : found->second;
  health::QueryResult query{.has_expired_peer_certificate = has_expired(probe.peer_certificate_validity)};
  const NodeResponse* const response = result_of(observed.responses, member);
  if (response == nullptr) {
    query.error = can_be_queried(member) ? "another member responds at its client URL" : "";
  } else if (response->view || can_be_queried(member)) {
    query.reply = reply_of(*response, probe);
    query.endpoint = response->endpoint;
    query.error = response->view ? "" : response->view.error().without_advice();
  }
  return query;
}

std::vector<PlacedGroups> placed_ranges(const RangeLayout& layout, const health::ClusterSummary& summary) {
  const auto lacks_replicas = [](const health::ServiceSummary& service) {
    return std::ranges::any_of(service.report->alarms, [](const Finding& alarm) {
      return alarm.kind == "ranges_few_replicas" || alarm.kind == "ranges_no_majority";
    });
  };
  std::vector<PlacedGroups> all = layout.key_spaces;
  for (PlacedGroups& groups : all) {
    groups.lacks_replicas = std::ranges::any_of(summary.services(), lacks_replicas);
    groups.symptoms = {"ranges_no_majority", "ranges_no_leader", "ranges_lost_child", "ranges_few_replicas",
                       "node_dead"};
  }
  return all;
}

/// The refused member in whose place the node of `foreign` runs; none if there is no such member. IDs depend on the
/// cluster's token, so the peer URLs are compared.
NodeId refused_member_at(const MembershipView& view, const health::ClusterSummary& summary,
                         const MembershipView& foreign) {
  const v1::MemberDescription* const own = foreign.find(foreign.node.id());
  for (const v1::MemberDescription& member : view.members) {
    const bool shares_url =
        own != nullptr && std::ranges::find_first_of(member.peer_urls(), own->peer_urls()) != member.peer_urls().end();
    if (shares_url && summary.refusal_of(NodeId(member.id())) != nullptr) {
      return NodeId(member.id());
    }
  }
  return {};
}

void check_endpoint(const MembershipView& view, const health::ClusterSummary& summary,
                    const std::vector<NodeResponse>& responses, const NodeResponse& response,
                    std::vector<Finding>& findings) {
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
                   "it with empty data directories: `quorate member add`. Otherwise, correct --endpoints",
         .member = refused_member_at(view, summary, *response.view)});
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

ClusterDiagnosis diagnose_cluster(const ClusterObservations& observed, const ProductFindings& products) {
  const MembershipView& view = *best_view(observed.responses);
  health::ClusterSummary summary(reports_of(view, observed.responses, products));
  Evidence evidence{.placed = placed_ranges(observed.ranges, summary),
                    .warnings = find_warnings(observed, summary),
                    .warning_kinds = {std::string(products.warning_kind)}};
  for (const v1::MemberDescription& member : view.members) {
    evidence.query_results[NodeId(member.id())] = query_result_of(member, observed);
  }
  for (const auto& [name, zone] : observed.ranges.zones) {
    evidence.zones[name] = zone.members;
  }
  for (const NodeResponse& response : observed.responses) {
    check_endpoint(view, summary, observed.responses, response, evidence.faults);
  }
  return {diagnose(summary, evidence), std::move(summary)};
}

std::string state_of_member(const ClusterObservations& observed, const ClusterDiagnosis& diagnosis,
                            const MembershipView& view, const v1::MemberDescription& member) {
  const NodeId id(member.id());
  if (diagnosis.summary.is_quarantined(id)) {
    return "quarantined";
  }
  if (diagnosis.summary.refusal_of(id) != nullptr) {
    return "refused";
  }
  if (const auto absence = diagnosis.absences.find(id); absence != diagnosis.absences.end()) {
    return member.name().empty() ? "never started" : std::string(health::state_name(absence->second));
  }
  const NodeResponse* const response = response_of(observed.responses, member.id());
  if (response == nullptr && can_be_queried(member)) {
    return "no answer";
  }
  if (response != nullptr && !response->view->node.not_ready().empty()) {
    return "not ready";
  }
  const std::string role = role_of(view, member);
  return role == "voter" && view.needs_leader() ? "follower" : role;
}

}  // namespace quorate::doctor
