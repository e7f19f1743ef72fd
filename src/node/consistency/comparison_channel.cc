#include "node/consistency/comparison_channel.h"

#include <utility>

#include "codec/field_list.h"

namespace quorate::node {
namespace {

constexpr auto kComparisonMessageFields = [](auto& field, auto& message) {
  auto& slice = message.slice;
  field.in_order(message.kind, message.coordinator, message.attempt, message.step, message.group, message.index,
                 message.slice_records, slice.hash, slice.records, slice.is_last, slice.hashes, slice.names);
  field.nested(
      13, message.verdict, [](const auto& report) { return codec::encode_message(report, kComparisonReportFields); },
      [](ByteView bytes) { return codec::decode_message<ComparisonReport>(bytes, kComparisonReportFields); });
};

}  // namespace

ComparisonChannel::ComparisonChannel(const NodeView& node, GroupId carrier, std::uint64_t last_attempt,
                                     Receiver receiver)
    : node_(node),
      carrier_(carrier),
      receiver_(receiver),
      last_attempt_(last_attempt),
      timer_(node.context().loop, Callback<>::to<&ComparisonChannel::deliver_own>(this)) {}

bool ComparisonChannel::is_open() const {
  const group::Replica& carrier = node_.host().replica(carrier_);
  // An operator may hold the cluster version for weeks after all members were upgraded. Only the links show that.
  const Version own = carrier.version();
  return own == carrier.cluster_version() || own == peer::lowest_version(own, node_.host().links());
}

Duration ComparisonChannel::timeout() const { return 5 * node_.context().election_timeout; }

void ComparisonChannel::send(NodeId to, const ComparisonMessage& message) {
  if (to == node_.context().self) {
    own_.push_back(message);
    timer_.arm_no_later_than(node_.context().clock.now());
  } else {
    node_.host().replica(carrier_).send_service_message(
        to, Buffer::adopt(kMarker + codec::encode_message(message, kComparisonMessageFields)));
  }
}

void ComparisonChannel::deliver_own(std::uint64_t) {
  for (const ComparisonMessage& message : std::exchange(own_, {})) {
    receiver_(node_.context().self, message);
  }
}

void ComparisonChannel::on_message(NodeId from, ByteView bytes) {
  if (const auto message = codec::decode_message<ComparisonMessage>(bytes.substr(1), kComparisonMessageFields)) {
    timed_out_at_.erase(from);
    receiver_(from, *message);
  }
}

bool ComparisonChannel::is_responsive(NodeId member) const {
  if (member == node_.context().self) {
    return true;
  }
  const std::optional<Instant> linked = node_.host().replica(carrier_).linked_since(member);
  const auto late = timed_out_at_.find(member);
  if (!linked) {
    return false;
  }
  // A member that has timed out is asked again after it reconnects, or after two more timeouts.
  return late == timed_out_at_.end() || late->second < *linked ||
         late->second + 2 * timeout() < node_.context().clock.now();
}

void ComparisonChannel::on_timeout(NodeId member) { timed_out_at_[member] = node_.context().clock.now(); }

}  // namespace quorate::node
