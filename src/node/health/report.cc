#include "node/health/report.h"

#include <algorithm>

#include "codec/field_writer.h"
#include "codec/proto_fields.h"

namespace quorate::health {
namespace {

using codec::FieldReader;
using codec::FieldWriter;

// Every overload of each_field() calls `visit(number, field)` for all fields of a message. Encoding and decoding both
// use it.

void each_field(PeerReport& peer, const auto& visit) {
  visit(1, peer.node);
  visit(2, peer.name);
  visit(3, peer.urls);
  visit(4, peer.has_started);
  visit(5, peer.is_linked);
  visit(6, peer.link_error.text);
  visit(7, peer.clock_offset);
  visit(8, peer.timeout);
  visit(9, peer.restarts);
  visit(10, peer.incarnation);
  visit(11, peer.relay);
  visit(12, peer.link_error.refusal);
  visit(13, peer.link_error.refused);
  visit(14, peer.saturated_percent);
  visit(15, peer.saturated_bytes_per_second);
}

void each_field(Progress& progress, const auto& visit) {
  visit(1, progress.node);
  visit(2, progress.match);
  visit(3, progress.is_behind);
}

void each_field(ReachedLimit& limit, const auto& visit) {
  visit(1, limit.what);
  visit(2, limit.limit);
  visit(3, limit.who);
  visit(4, limit.setting);
}

void each_field(Finding& finding, const auto& visit) {
  visit(1, finding.urgency);
  visit(2, finding.kind);
  visit(3, finding.headline);
  visit(4, finding.impact);
  visit(5, finding.advice);
  visit(6, finding.resolved_message);
  visit(7, finding.member);
}

void each_field(quorum::VoterWeight& weight, const auto& visit) {
  visit(1, weight.group);
  visit(2, weight.node);
  visit(3, weight.weight);
}

void each_field(Election& election, const auto& visit) {
  visit(1, election.term);
  visit(2, election.leader);
  visit(3, election.cause);
  visit(4, election.age);
}

void each_field(ServiceReport& service, const auto& visit) {
  visit(1, service.name);
  visit(2, service.start_hint);
  visit(3, service.setup);
  visit(4, service.needs_leader);
  visit(5, service.limits);
  visit(6, service.alarms);
  visit(7, service.revision);
  visit(8, service.recovery_advice);
  visit(9, service.first_group);
  visit(10, service.is_hosted);
  visit(11, service.is_in_repair);
  visit(12, service.leader);
  visit(13, service.term);
  visit(14, service.commit);
  visit(15, service.membership.voters);
  visit(16, service.membership.outgoing_voters);
  visit(17, service.membership.learners);
  visit(18, service.membership.weights);
  visit(19, service.quorum_sizes.phase_1);
  visit(20, service.quorum_sizes.phase_2);
  visit(21, service.progress);
  visit(22, service.policy);
  visit(23, service.not_ready);
  visit(24, service.backup_age);
  visit(30, service.last_entry.index);
  visit(31, service.last_entry.term);
  visit(32, service.elections);
}

void each_field(ResourceUsage& usage, const auto& visit) {
  visit(1, usage.resource);
  visit(2, usage.used);
  visit(3, usage.limit);
  visit(4, usage.is_full);
  visit(5, usage.is_nearly_full);
  visit(6, usage.drops_entries);
}

void each_field(NodeReport& node, const auto& visit) {
  visit(1, node.self);
  visit(2, node.name);
  visit(3, node.cluster);
  visit(4, node.process);
  visit(5, node.not_ready);
  visit(6, node.disk.free_bytes);
  visit(7, node.disk.total_bytes);
  visit(8, node.disk.is_nearly_full);
  visit(9, node.disk.is_slow);
  visit(10, node.peers);
  visit(11, node.services);
  visit(12, node.disk.reserve_bytes);
  visit(13, node.disk.is_below_reserve);
  visit(14, node.disk.time_left);
  visit(15, node.responds_slowly);
  visit(16, node.history);
  visit(17, node.disk.has_hung_engine);
  visit(19, node.resources);
  visit(20, node.version);
  visit(21, node.max_cluster_version);
  visit(22, node.host_label);
  visit(23, node.has_busy_loop);
  visit(24, node.exhausted_millicores);
  visit(30, node.advice_to_continue);
}

template <class T>
concept Number = std::is_integral_v<T> || std::is_enum_v<T>;
template <class T>
concept Id = std::is_constructible_v<T, std::uint64_t> && requires(T id) { id.is_none(); };
template <class T>
concept List = std::is_same_v<T, std::vector<typename T::value_type>>;

template <class Message>
std::string encode_message(Message& message);
template <class Message>
bool decode_message(ByteView bytes, Message& message);

template <class T>
void write_field(FieldWriter& out, std::uint32_t number, T& field) {
  if constexpr (Number<T>) {
    out.number(number, static_cast<std::uint64_t>(field));
  } else if constexpr (Id<T>) {
    out.number(number, field.value());
  } else if constexpr (std::is_same_v<T, std::string>) {
    out.bytes(number, field);
  } else if constexpr (std::is_same_v<T, std::optional<Duration>>) {
    if (field) {
      out.number(number, static_cast<std::uint64_t>(field->count()));
    }
  } else if constexpr (List<T>) {
    for (auto& item : field) {
      write_field(out, number, item);
    }
  } else {
    out.bytes(number, encode_message(field));
  }
}

template <class T>
bool read_field(const FieldReader& in, T& field) {
  if constexpr (Number<T> || Id<T>) {
    field = static_cast<T>(in.value());
  } else if constexpr (std::is_same_v<T, std::string>) {
    field = in.bytes();
    return in.type() == codec::WireType::bytes;
  } else if constexpr (std::is_same_v<T, std::optional<Duration>>) {
    field = Duration(in.int64());
  } else if constexpr (List<T>) {
    return read_field(in, field.emplace_back());
  } else {
    return in.type() == codec::WireType::bytes && decode_message(in.bytes(), field);
  }
  return in.type() == codec::WireType::varint;
}

template <class Message>
std::string encode_message(Message& message) {
  FieldWriter out;
  each_field(message, [&out](std::uint32_t number, auto& field) { write_field(out, number, field); });
  return out.take();
}

template <class Message>
bool decode_message(ByteView bytes, Message& message) {
  FieldReader in(bytes);
  bool ok = true;
  while (ok && in.next()) {
    each_field(message,
               [&](std::uint32_t number, auto& field) { ok = ok && (number != in.number() || read_field(in, field)); });
  }
  return ok && in.ok();
}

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

std::string encode_report(const NodeReport& report) {
  NodeReport copy = report;
  return encode_message(copy);
}

std::optional<NodeReport> decode_report(ByteView message) {
  NodeReport report;
  if (!decode_message(message, report) || report.self.is_none() || report.services.empty()) {
    return std::nullopt;
  }
  return report;
}

}  // namespace quorate::health
