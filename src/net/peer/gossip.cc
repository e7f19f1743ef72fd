#include "net/peer/gossip.h"

#include <algorithm>

#include "codec/field_writer.h"
#include "codec/proto_fields.h"
#include "env/address.h"

namespace quorate::peer {
namespace {

constexpr std::size_t kMaxLinks = 1024;
constexpr std::size_t kMaxIpLength = 45;
constexpr std::uint64_t kMaxMicroseconds = 1'000'000'000'000;  // 11 days; sums of such durations cannot overflow

std::uint64_t microseconds_of(Duration span) { return static_cast<std::uint64_t>(span / std::chrono::microseconds(1)); }

Duration duration_of(std::uint64_t microseconds) {
  return std::chrono::microseconds(static_cast<std::int64_t>(std::min(microseconds, kMaxMicroseconds)));
}

/// Drops anything but a plain IP address, so that a peer cannot make this node look up a name or store a long text.
std::string checked_ip(ByteView text) {
  return std::string(!text.contains('%') && text.size() <= kMaxIpLength && env::is_ip(text) ? text : ByteView());
}

}  // namespace

const LinkSummary* Gossip::find(NodeId node) const {
  const auto found = std::ranges::lower_bound(links, node, {}, &LinkSummary::node);
  return found == links.end() || found->node != node ? nullptr : &*found;
}

std::string encode_gossip(const Gossip& gossip) {
  codec::FieldWriter out;
  out.flag(1, gossip.uses_detours).bytes_if_set(2, gossip.condition).bytes_if_set(4, gossip.ip);
  for (const LinkSummary& link : gossip.links) {
    codec::FieldWriter one;
    one.number(1, link.node.value()).number(2, link.incarnation.value()).number(3, microseconds_of(link.round_trip));
    out.bytes(3, one.number(4, microseconds_of(link.age)).flag(5, link.can_relay).bytes_if_set(6, link.ip).take());
  }
  return out.take();
}

std::optional<Gossip> decode_gossip(ByteView bytes) {
  Gossip gossip;
  ByteView condition;
  ByteView own_ip;
  if (!codec::read_fields<1, 2, 4>(bytes, gossip.uses_detours, condition, own_ip)) {
    return std::nullopt;
  }
  gossip.condition = condition;
  gossip.ip = checked_ip(own_ip);
  for (codec::FieldReader field(bytes); field.next();) {
    if (!field.is_bytes(3)) {
      continue;
    }
    std::uint64_t node = 0;
    std::uint64_t incarnation = 0;
    std::uint64_t round_trip = 0;
    std::uint64_t age = 0;
    bool can_relay = false;
    ByteView ip;
    if (gossip.links.size() == kMaxLinks ||
        !codec::read_fields<1, 2, 3, 4, 5, 6>(field.bytes(), node, incarnation, round_trip, age, can_relay, ip)) {
      return std::nullopt;
    }
    gossip.links.push_back(
        {NodeId(node), Incarnation(incarnation), duration_of(round_trip), duration_of(age), can_relay, checked_ip(ip)});
  }
  std::ranges::sort(gossip.links, {}, &LinkSummary::node);
  return gossip;
}

}  // namespace quorate::peer
