#include "node/health/report.h"

#include <algorithm>

#include "codec/field_list.h"

namespace quorate::health {
namespace {

using codec::Is;

void describe(auto& field, Is<PeerReport> auto& peer) {
  field(1, peer.node);
  field(2, peer.name);
  field(3, peer.urls);
  field(4, peer.has_started);
  field(5, peer.is_linked);
  field(6, peer.link_error.text);
  field(7, peer.clock_offset);
  field(8, peer.timeout);
  field(9, peer.restarts);
  field(10, peer.incarnation);
  field(11, peer.relay);
  field(12, peer.link_error.refusal);
  field(13, peer.link_error.refused);
  field(14, peer.saturated_percent);
  field(15, peer.saturated_bytes_per_second);
}

void describe(auto& field, Is<Progress> auto& progress) {
  field(1, progress.node);
  field(2, progress.match);
  field(3, progress.is_behind);
}

void describe(auto& field, Is<ReachedLimit> auto& limit) {
  field(1, limit.what);
  field(2, limit.limit);
  field(3, limit.who);
  field(4, limit.setting);
}

void describe(auto& field, Is<Finding> auto& finding) {
  field(1, finding.urgency);
  field(2, finding.kind);
  field(3, finding.headline);
  field(4, finding.impact);
  field(5, finding.advice);
  field(6, finding.resolved_message);
  field(7, finding.member);
  field(8, finding.last_resort);
}

void describe(auto& field, Is<quorum::VoterWeight> auto& weight) {
  field(1, weight.group);
  field(2, weight.node);
  field(3, weight.weight);
}

void describe(auto& field, Is<Election> auto& election) {
  field(1, election.term);
  field(2, election.leader);
  field(3, election.cause);
  field(4, election.age);
}

void describe(auto& field, Is<group::Lineage::Run> auto& run) {
  field.in_order(run.first, run.last, run.term, run.checksum);
}

void describe(auto& field, Is<consensus::AcceptedRun> auto& run) {
  field.in_order(run.first, run.last, run.term, run.accepted);
}

void describe(auto& field, Is<ServiceReport> auto& service) {
  field(1, service.name);
  field(2, service.start_hint);
  field(3, service.setup);
  field(4, service.needs_leader);
  field(5, service.limits);
  field(6, service.alarms);
  field(7, service.revision);
  field(8, service.recovery_advice);
  field(9, service.first_group);
  field(10, service.is_hosted);
  field(11, service.is_in_repair);
  field(12, service.leader);
  field(13, service.term);
  field(14, service.commit);
  field(15, service.membership.voters);
  field(16, service.membership.outgoing_voters);
  field(17, service.membership.learners);
  field(18, service.membership.weights);
  field(19, service.quorum_sizes.phase_1);
  field(20, service.quorum_sizes.phase_2);
  field(21, service.progress);
  field(22, service.policy);
  field(23, service.not_ready);
  field(24, service.backup_age);
  field(30, service.log.last.index);
  field(31, service.log.last.term);
  field(32, service.elections);
  field.if_set(33, service.log.committed);
  field(34, service.log.lineage.runs);
  field.if_set(35, service.log.has_independent_slots);
  field(36, service.log.uncommitted);
  field.if_set(37, service.awaits_first_commit);
}

void describe(auto& field, Is<ResourceUsage> auto& usage) {
  field(1, usage.resource);
  field(2, usage.used);
  field(3, usage.limit);
  field(4, usage.is_full);
  field(5, usage.is_nearly_full);
  field(6, usage.drops_entries);
}

void describe(auto& field, Is<CertificateReport> auto& certificate) {
  field(1, certificate.port);
  field(2, certificate.file);
  field(3, certificate.is_authority);
  field(4, certificate.expires_at_s);
  field(5, certificate.validity_s);
  field(6, certificate.rejection);
  field(7, certificate.may_be_accepted);
  field(8, certificate.keys);
  field(9, certificate.names);
}

void describe(auto& field, Is<NodeReport> auto& node) {
  field(1, node.self);
  field(2, node.name);
  field(3, node.cluster);
  field(4, node.process);
  field(5, node.not_ready);
  field(6, node.disk.free_bytes);
  field(7, node.disk.total_bytes);
  field(8, node.disk.is_nearly_full);
  field(9, node.disk.is_slow);
  field(10, node.peers);
  field(11, node.services);
  field(12, node.disk.reserve_bytes);
  field(13, node.disk.is_below_reserve);
  field(14, node.disk.time_left);
  field(15, node.responds_slowly);
  field(16, node.history);
  field(17, node.disk.has_hung_engine);
  field(19, node.resources);
  field(20, node.version);
  field(21, node.max_cluster_version);
  field(22, node.host_label);
  field(23, node.has_busy_loop);
  field(24, node.exhausted_millicores);
  field(25, node.certificates);
  field.if_set(26, node.start_refusal);
  field(27, node.allowed_peer_names);
  field(30, node.advice_to_continue);
}

struct ReportFields {
  static constexpr codec::FieldRules kRules{.refuses_other_wire_types = true};
  void operator()(auto& field, auto& message) const { describe(field, message); }
};

}  // namespace

std::string_view resource_name(Resource resource) {
  switch (resource) {
    case Resource::memory: return "memory";
    case Resource::disk: return "disk";
    case Resource::inodes: return "inodes";
    case Resource::connections: return "connections";
    case Resource::client_memory: return "client_memory";
  }
  return "unknown";  // of a later version
}

const ResourceUsage* NodeReport::find_resource(Resource resource) const {
  const auto found = std::ranges::find(resources, resource, &ResourceUsage::resource);
  return found == resources.end() ? nullptr : &*found;
}

const PeerReport* NodeReport::find_peer(NodeId node) const {
  const auto found = std::ranges::find(peers, node, &PeerReport::node);
  return found == peers.end() ? nullptr : &*found;
}

std::optional<Duration> NodeReport::election_timeout() const {
  if (const PeerReport* leader = services.empty() ? nullptr : find_peer(services.front().leader)) {
    return leader->timeout;
  }
  std::optional<Duration> longest;
  for (const PeerReport& peer : peers) {
    longest = peer.is_linked ? std::max(longest, peer.timeout) : longest;
  }
  return longest;
}

/// Finds this node's report for the same service as `other`. The first group id also counts as a match, because a node
/// whose binary lacks a service still hosts its group, but does not know the service's name.
const ServiceReport* NodeReport::find_service(const ServiceReport& other) const {
  const auto found = std::ranges::find_if(services, [&other](const ServiceReport& own) {
    return own.name == other.name || own.first_group == other.first_group;
  });
  return found == services.end() ? nullptr : &*found;
}

std::string encode_report(const NodeReport& report) { return codec::encode_message(report, ReportFields()); }

std::optional<NodeReport> decode_report(ByteView message) {
  NodeReport report;
  if (!codec::decode_into(message, report, ReportFields()) || report.self.is_none() || report.services.empty()) {
    return std::nullopt;
  }
  return report;
}

}  // namespace quorate::health
