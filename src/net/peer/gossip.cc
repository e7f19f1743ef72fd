#include "net/peer/gossip.h"

#include <algorithm>
#include <type_traits>

#include "codec/field_list.h"
#include "env/address.h"

namespace quorate::peer {
namespace {

constexpr std::size_t kMaxLinks = 1024;
constexpr std::size_t kMaxIpLength = 45;
constexpr std::uint64_t kMaxMicroseconds = 1'000'000'000'000;  // 11 days; sums of such durations cannot overflow

/// A Duration is sent in microseconds.
template <class Span>
void describe_microseconds(auto& field, std::uint32_t number, Span& span) {
  auto microseconds = static_cast<std::uint64_t>(span / std::chrono::microseconds(1));
  field(number, microseconds);
  if constexpr (!std::is_const_v<Span>) {
    span = std::chrono::microseconds(static_cast<std::int64_t>(std::min(microseconds, kMaxMicroseconds)));
  }
}

constexpr auto kLinkSummaryFields = [](auto& field, auto& link) {
  field.in_order(link.node, link.incarnation);
  describe_microseconds(field, 3, link.round_trip);
  describe_microseconds(field, 4, link.age);
  field(5, link.can_relay);
  field.if_set(6, link.ip);
};
constexpr auto kGossipFields = [](auto& field, auto& gossip) {
  field(1, gossip.uses_detours);
  field.if_set(2, gossip.condition);
  field.if_set(4, gossip.ip);
  field(3, gossip.links, kLinkSummaryFields);
  field.limit(gossip.links, kMaxLinks);
};

/// Drops anything but a plain IP address, so that a peer cannot make this node look up a name or store a long text.
std::string checked_ip(ByteView text) {
  return std::string(!text.contains('%') && text.size() <= kMaxIpLength && env::is_ip(text) ? text : ByteView());
}

}  // namespace

const LinkSummary* Gossip::find(NodeId node) const {
  const auto found = std::ranges::lower_bound(links, node, {}, &LinkSummary::node);
  return found == links.end() || found->node != node ? nullptr : &*found;
}

std::string encode_gossip(const Gossip& gossip) { return codec::encode_message(gossip, kGossipFields); }

std::optional<Gossip> decode_gossip(ByteView bytes) {
  Gossip gossip;
  if (!codec::decode_into(bytes, gossip, kGossipFields)) {
    return std::nullopt;
  }
  gossip.ip = checked_ip(gossip.ip);
  for (LinkSummary& link : gossip.links) {
    link.ip = checked_ip(link.ip);
  }
  std::ranges::sort(gossip.links, {}, &LinkSummary::node);
  return gossip;
}

}  // namespace quorate::peer
