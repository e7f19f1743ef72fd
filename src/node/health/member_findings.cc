#include "node/health/member_findings.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "base/text.h"
#include "node/health/absence.h"
#include "node/health/evaluation.h"
#include "node/health/link_refusals.h"
#include "node/health/resource_findings.h"
#include "node/health/service_findings.h"
#include "node/health/trends.h"

namespace quorate::health {
namespace {

/// The service that is most affected by the loss of the members. Null if they are voters in no service.
const ServiceSummary* weakest_service(const ClusterSummary& summary, const std::vector<NodeId>& members) {
  const auto strength = [](const ServiceSummary& service) {
    return std::pair(service.has_quorum, service.tolerated_failures);
  };
  const ServiceSummary* weakest = nullptr;
  for (const ServiceSummary& service : summary.services()) {
    const auto votes = [&service](NodeId member) { return service.report->membership.is_voter(member); };
    if (std::ranges::any_of(members, votes) && (weakest == nullptr || strength(service) < strength(*weakest))) {
      weakest = &service;
    }
  }
  return weakest;
}

Finding explain_absence(const ClusterSummary& summary, NodeId member) {
  const std::string name = summary.name_of(member);
  const ServiceSummary& first = summary.services().front();
  const PeerReport* peer = summary.peer_of(member);
  Finding finding{.kind = "member_silent",
                  .headline = unreachable_headline(name) + cause_of(peer),
                  .impact = describe_loss_of(summary, {member}),
                  .advice = "check its process, its network and its certificate; `quorate doctor` names the cause",
                  .resolved_message = "member " + name + " is reachable again",
                  .member = member,
                  .is_server_advice = true};
  if (const RefusalCause* cause = summary.refusal_of(member)) {
    finding.kind = cause->kind;
    finding.headline = "member " + name + " " + std::string(cause->headline);
    finding.advice = cause->advice;
    if (const NodeReport* own = summary.report_of(member); own != nullptr && !own->services.front().leader.is_none()) {
      finding.impact += ". It follows a different leader, and serves clients the wrong data";
      finding.advice = "stop it now. Then " + finding.advice;
    }
    finding.urgency = Urgency::now;  // only an operator can fix this, and meanwhile the member is of no use to clients
  } else if (peer != nullptr && !peer->has_started && first.is_available()) {
    // `has_started` is trusted only while the service is available; otherwise it may be stale.
    finding.kind = "never_started";
    finding.headline = "member " + name + " has never started, or never reached the others" + cause_of(peer);
    finding.advice =
        "start it, with --initial-cluster-state=existing if it was added later. If it is running, check its "
        "log, and that it listens at " +
        peer->urls + ". Or remove it: `quorate member remove " + hex(member.value()) + "`";
    finding.urgency = weakest_service(summary, {member}) == nullptr ? Urgency::later : Urgency::soon;
  }
  return finding;
}

/// Finds pairs of members that both take part but have no link. It is enough that one of the two reports that.
std::set<std::pair<NodeId, NodeId>> find_cut_links(const ClusterSummary& summary) {
  std::map<NodeId, bool> known;  // a search for each link would take cubic time
  const auto takes_part = [&](NodeId member) {
    if (!known.contains(member)) {
      known[member] = summary.takes_part(member);
    }
    return known[member];
  };
  std::set<std::pair<NodeId, NodeId>> pairs;
  for (const NodeReport& node : summary.reports()) {
    for (const PeerReport& peer : node.peers) {
      if (!peer.is_linked && takes_part(node.self) && takes_part(peer.node)) {
        pairs.insert(std::minmax(node.self, peer.node));
      }
    }
  }
  return pairs;
}

/// The first informative error of a link from or to the member.
std::string cause_of_cut(const ClusterSummary& summary, NodeId member) {
  for (const NodeReport& node : summary.reports()) {
    for (const PeerReport& peer : node.peers) {
      const bool involves_member = node.self == member || peer.node == member;
      if (involves_member && summary.takes_part(peer.node) && !cause_of(&peer).empty()) {
        return cause_of(&peer);
      }
    }
  }
  return "";
}

/// Adds findings for broken peer links, starting with the member that has the most: it is probably the cause.
void evaluate_links(const ClusterSummary& summary, std::vector<Finding>& findings) {
  std::set<std::pair<NodeId, NodeId>> pairs = find_cut_links(summary);
  while (!pairs.empty()) {
    std::map<NodeId, std::vector<NodeId>> missing;
    for (const auto& [one, other] : pairs) {
      missing[one].push_back(other);
      missing[other].push_back(one);
    }
    const auto worst = std::ranges::max_element(missing, {}, [](const auto& entry) { return entry.second.size(); });
    const NodeId member = worst->first;
    const PeerReport* peer = summary.peer_of(member);
    findings.push_back({.kind = "link_missing",
                        .headline = "member " + summary.name_of(member) + " has no connection to " +
                                    summary.names_of(worst->second) + cause_of_cut(summary, member),
                        .impact = "it is running, but cannot exchange log entries and votes with these members",
                        .advice = "its log gives the reason. Check that the members reach each other's peer URLs (" +
                                  (peer == nullptr ? "" : peer->urls) +
                                  "): --initial-advertise-peer-urls, firewalls, certificates",
                        .member = member});
    std::erase_if(pairs, [member](const auto& pair) { return pair.first == member || pair.second == member; });
  }
}

/// Reports each link that runs through a third member. Clients notice nothing, but the fault must still be repaired.
void evaluate_detours(const ClusterSummary& summary, std::vector<Finding>& findings) {
  std::map<std::pair<NodeId, NodeId>, NodeId> relays;
  for (const NodeReport& node : summary.reports()) {
    for (const PeerReport& peer : node.peers) {
      if (!peer.relay.is_none()) {
        relays[std::minmax(node.self, peer.node)] = peer.relay;
      }
    }
  }
  for (const auto& [ends, relay] : relays) {
    const std::string members = "members " + summary.names_of({ends.first, ends.second});
    findings.push_back(
        {.kind = "link_detour",
         .headline = members + " reach each other only through " + summary.name_of(relay),
         .impact = "both serve, but their messages take a detour, which ends if " + summary.name_of(relay) + " fails",
         .advice =
             "repair the network between them: routes, firewalls, switches. They reconnect directly by themselves",
         .resolved_message = members + " no longer use a detour",
         .member = ends.second});
  }
}

/// Reports members whose clocks are off. A member with a wrong clock sees all others as off, so the view of the member
/// that reports the fewest clock offsets (but at least one) is used.
void evaluate_clocks(const ClusterSummary& summary, std::vector<Finding>& findings) {
  const auto offsets = [](const NodeReport& node) {
    const auto count =
        std::ranges::count_if(node.peers, [](const auto& peer) { return peer.clock_offset.has_value(); });
    return std::pair(count == 0, count);
  };
  const NodeReport& node = *std::ranges::min_element(summary.reports(), {}, offsets);
  for (const PeerReport& peer : node.peers) {
    if (peer.clock_offset) {
      const double seconds = std::chrono::duration<double>(std::chrono::abs(*peer.clock_offset)).count();
      const std::string clock = "the clock of member " + peer.name;
      findings.push_back(
          {.urgency = Urgency::later,
           .kind = "clock_differs",
           .headline = clock + " is " + decimal_text(seconds) + " s " +
                       (*peer.clock_offset < Duration() ? "behind" : "ahead of") + " that of " + node.name,
           .impact = "timestamps in the members' logs cannot be compared; data expires by the clocks of a majority",
           .advice = "synchronize the clocks (NTP) of both machines",
           .resolved_message = clock + " is in sync again",
           .member = peer.node});
    }
  }
}

/// The highest number of recent restarts that any peer has seen, by member.
std::map<NodeId, std::uint64_t> count_restarts(const ClusterSummary& summary) {
  std::map<NodeId, std::uint64_t> restarts;
  for (const NodeReport& node : summary.reports()) {
    for (const PeerReport& peer : node.peers) {
      restarts[peer.node] = std::max(restarts[peer.node], peer.restarts);
    }
  }
  return restarts;
}

/// Reports a member that restarts often. The finding has no `resolved_message`, which restricts it to `quorate doctor`:
/// it must not hold up a rolling restart.
void evaluate_restarts(const ClusterSummary& summary, NodeId member, std::uint64_t restarts,
                       std::vector<Finding>& findings) {
  if (restarts >= kManyRestarts) {
    findings.push_back(
        {.kind = "member_restarts",
         .headline = "member " + summary.name_of(member) + " has restarted " + std::to_string(restarts) +
                     " times in the last " + std::to_string(Trends::kRestartMemory / std::chrono::minutes(1)) + " min",
         .impact = "each restart disconnects its clients and reduces fault tolerance",
         .advice =
             "no action is needed if that was intended. Otherwise read its log before each line \"starting\", and "
             "check its memory limit and its liveness probe",
         .member = member});
  }
}

/// Why a member that is up fails its readiness check; empty if it passes, or if nothing shows that it fails.
std::string unready_reason(const ClusterSummary& summary, NodeId member) {
  const NodeReport* const node = summary.report_of(member);
  if (node == nullptr) {
    // A member cannot be queried before it has published its client URLs.
    const PeerReport* const peer = summary.peer_of(member);
    const bool is_view_current = summary.services().front().is_available();
    return peer != nullptr && !peer->has_started && is_view_current ? "it is starting" : "";
  }
  if (!node->not_ready.empty()) {
    return node->not_ready;
  }
  for (const ServiceReport& service : node->services) {
    // Other rules report a service without a leader.
    if (!service.not_ready.empty() && !service.leader.is_none()) {
      return service.name + ": " + service.not_ready;
    }
  }
  return "";
}

/// Scripts replace the next member as soon as the cluster is healthy, so it must not be healthy before a new member is
/// ready. Until that member has registered with a service, no rule of the service knows of it.
void evaluate_readiness(const ClusterSummary& summary, NodeId member, std::vector<Finding>& findings) {
  const bool is_explained = std::ranges::any_of(findings, [member](const Finding& finding) {
    return finding.member == member && (finding.kind == "link_missing" || finding.kind == "log_in_repair");
  });
  const std::string reason = unready_reason(summary, member);
  if (!reason.empty() && summary.takes_part(member) && !is_explained) {
    findings.push_back(
        {.kind = "not_ready",
         .headline = "member " + summary.name_of(member) + " is not ready: " + reason,
         .impact = "its readiness check fails, and its clients may get no service",
         .advice = "it returns by itself once it has caught up; if that takes long, check its link from the leader, "
                   "its disk and its log",
         .member = member});
  }
}

void evaluate_node(const NodeReport& node, std::vector<Finding>& findings) {
  const std::string member = "member " + node.name;
  const ResourceUsage* const inodes = node.find_resource(Resource::inodes);
  const bool waits_for_inodes = inodes != nullptr && inodes->is_full;
  if (node.disk.has_hung_engine && !waits_for_inodes) {
    findings.push_back({.kind = "engine_hung",
                        .headline = member + ": the storage engine makes no progress",
                        .impact = "its requests may time out; it stops leading if another member's engine works",
                        .advice = "check the disk of its data directory. If all members report this, reduce the writes",
                        .resolved_message = member + ": the storage engine works again",
                        .member = node.self});
  } else if (node.disk.is_slow && !waits_for_inodes) {
    findings.push_back({.kind = "disk_slow",
                        .headline = member + ": the disk is slow",
                        .impact = "each write waits for the disks of a majority; a leader with a slow disk is replaced",
                        .advice = "find out what else is using the disk, or move the data directory to a faster one",
                        .resolved_message = member + ": the disk is fast again",
                        .member = node.self});
  }
  if (node.exhausted_millicores > 0) {
    findings.push_back({.urgency = Urgency::later,
                        .kind = "cpu_limit_reached",
                        .headline = member + " lacks CPU: it uses all of its " +
                                    std::to_string(node.exhausted_millicores) + " millicores",
                        .impact = "its requests wait, and it sends its clients away if it falls behind",
                        .advice = "raise its CPU limit, give it more cores, or reduce the load",
                        .resolved_message = member + " has enough CPU again",
                        .member = node.self});
  }
  if (node.responds_slowly) {
    findings.push_back(
        {.urgency = Urgency::later,
         .kind = "member_slow",
         .headline = member + " responds much later than the others",
         .impact = "it does not lead, and its own clients wait longer",
         .advice = "no action is needed if it is at a distant site. Otherwise check its CPU limit and its network",
         .member = node.self});
  }
  evaluate_resources(node, findings);
}

}  // namespace

std::string describe_loss_of(const ClusterSummary& summary, const std::vector<NodeId>& members) {
  const ServiceSummary* const service = weakest_service(summary, members);
  if (std::string outage = describe_unavailable_groups(summary);
      !outage.empty() && (service == nullptr || service->has_quorum)) {
    return outage;
  }
  if (service == nullptr) {
    return members.size() == 1 ? "it does not count toward the quorum" : "they do not count toward the quorum";
  }
  const bool is_first = service == &summary.services().front();
  return (is_first ? "" : service->report->name + ": ") + describe_fault_tolerance(*service);
}

void evaluate_members(const ClusterSummary& summary, std::vector<Finding>& findings) {
  std::map<NodeId, std::uint64_t> restarts = count_restarts(summary);
  for (const NodeId member : summary.members()) {
    if (!summary.is_up(member)) {
      findings.push_back(explain_absence(summary, member));
    } else if (summary.is_partitioned(member)) {
      findings.push_back(explain_absent_members(summary, {}, Absence::partitioned, {member}));
      findings.back().impact = describe_loss_of(summary, {member});
    }
    evaluate_restarts(summary, member, restarts[member], findings);
  }
  evaluate_links(summary, findings);
  evaluate_detours(summary, findings);
  for (const NodeId member : summary.members()) {
    evaluate_readiness(summary, member, findings);
  }
  for (const NodeReport& node : summary.reports()) {
    evaluate_node(node, findings);
  }
  evaluate_clocks(summary, findings);
}

}  // namespace quorate::health
