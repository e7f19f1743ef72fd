#include "node/consistency/comparison_channel.h"

#include "service/calls/member_calls.h"

namespace quorate::node {
namespace {

/// The messages are no calls, because the coordinator asks the leader, and all members respond (README.md).
struct ComparisonNotification {
  static constexpr std::uint32_t kId = 2;
  static constexpr Version kFirstVersion = 6;
  using Request = ComparisonMessage;
  static constexpr auto kRequestFields = [](auto& field, auto& message) {
    auto& slice = message.slice;
    field.in_order(message.kind, message.coordinator, message.attempt, message.step, message.group, message.index,
                   message.slice_records, slice.hash, slice.records, slice.is_last, slice.hashes, slice.names);
    field.nested(
        13, message.verdict, [](const auto& report) { return codec::encode_message(report, kComparisonReportFields); },
        [](ByteView bytes) { return codec::decode_message<ComparisonReport>(bytes, kComparisonReportFields); });
  };
};

}  // namespace

ComparisonChannel::ComparisonChannel(const NodeView& node, service::MemberCalls& calls, GroupId carrier,
                                     std::uint64_t last_attempt, Receiver receiver)
    : node_(node), calls_(calls), carrier_(carrier), last_attempt_(last_attempt) {
  calls_.serve<ComparisonNotification>([this, receiver](const auto& sender, const ComparisonMessage& message) {
    timed_out_at_.erase(sender.node);
    receiver(sender.node, message);
  });
}

bool ComparisonChannel::is_open() const {
  const group::Replica& carrier = node_.host().replica(carrier_);
  // An operator may hold the cluster version for weeks after all members were upgraded. Only the links show that.
  const Version own = carrier.version();
  return own == carrier.cluster_version() || own == peer::lowest_version(own, node_.host().links());
}

Duration ComparisonChannel::timeout() const { return 5 * node_.context().election_timeout; }

void ComparisonChannel::send(NodeId to, const ComparisonMessage& message) {
  calls_.notify<ComparisonNotification>(to, message);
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
