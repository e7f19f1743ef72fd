#include "node/health/brief_report.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "node/health/bottleneck_findings.h"
#include "node/health/member_findings.h"

namespace quorate::health {
namespace {

/// The reporting node counts as a linked peer, so that all members have the same list.
std::vector<PeerReport> all_members_of(const NodeReport& report, const std::string& own_urls) {
  std::vector<PeerReport> members = report.peers;
  members.push_back({.node = report.self, .name = report.name, .urls = own_urls});
  std::ranges::sort(members, {}, &PeerReport::node);
  return members;
}

/// True if a rule needs what only this node knows about the peer.
bool is_remarkable(const PeerReport& peer) {
  const bool is_refused = !peer.is_linked && find_refusal_cause(peer.link_error.refusal) != nullptr;
  return is_refused || peer.clock_offset || !peer.relay.is_none() || peer.restarts >= kManyRestarts ||
         peer.saturated_percent >= kBottleneckPercent;
}

/// The peer from which NodeReport::election_timeout() comes; none if there is no peer.
NodeId source_of_timeout(const NodeReport& report) {
  if (const PeerReport* const leader = report.find_peer(report.services.front().leader)) {
    return leader->node;
  }
  const auto longest = std::ranges::max_element(
      report.peers, {}, [](const PeerReport& peer) { return std::pair(peer.is_linked, peer.timeout); });
  return longest == report.peers.end() ? NodeId() : longest->node;
}

}  // namespace

std::uint64_t digest_of_common_part(const NodeReport& report) {
  Hasher hasher;
  hasher.add(report.cluster);
  for (const PeerReport& member : all_members_of(report, "")) {
    hasher.add(member.node);
    hasher.add(member.name);
    hasher.add(std::uint64_t{member.has_started} << 1 | std::uint64_t{member.is_linked});
  }
  for (const ServiceReport& service : report.services) {
    const consensus::Membership& members = service.membership;
    hasher.add(service.name);
    for (const std::vector<NodeId>* const nodes : {&members.voters, &members.outgoing_voters, &members.learners}) {
      hasher.add(std::uint64_t{nodes->size()});
      std::ranges::for_each(*nodes, [&hasher](NodeId node) { hasher.add(node); });
    }
    for (const quorum::VoterWeight& weight : members.weights) {
      hasher.add(weight.node);
      hasher.add(std::uint64_t{weight.group});
      hasher.add(std::uint64_t{weight.weight});
    }
  }
  return hasher.value() | 1;
}

bool omit_common_part(NodeReport& report, std::uint64_t digest) {
  if (digest == 0 || report.services.front().leader == report.self || digest != digest_of_common_part(report)) {
    return false;
  }
  std::erase_if(report.peers, [timed = source_of_timeout(report)](const PeerReport& peer) {
    return peer.node != timed && !is_remarkable(peer);
  });
  for (ServiceReport& service : report.services) {
    service.membership = {};
  }
  return true;
}

void restore_common_part(NodeReport& brief, const NodeReport& reference, const std::string& reference_urls) {
  std::set<NodeId> reported{brief.self};
  for (const PeerReport& peer : brief.peers) {
    reported.insert(peer.node);
  }
  for (PeerReport& member : all_members_of(reference, reference_urls)) {
    if (!reported.contains(member.node)) {
      brief.peers.push_back({.node = member.node,
                             .name = std::move(member.name),
                             .urls = std::move(member.urls),
                             .has_started = member.has_started,
                             .is_linked = member.is_linked,
                             .link_error = {.text = member.is_linked ? "" : std::move(member.link_error.text)}});
    }
  }
  for (std::size_t i = 0; i < std::min(brief.services.size(), reference.services.size()); ++i) {
    brief.services[i].membership = reference.services[i].membership;
  }
}

}  // namespace quorate::health
