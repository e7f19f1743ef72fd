#include "net/peer/heartbeat.h"

#include "codec/reader.h"
#include "codec/writer.h"

namespace quorate::peer {
namespace {

constexpr std::uint8_t kKeepaliveFlag = 1;
constexpr std::uint8_t kGossipFlag = 2;
constexpr std::uint8_t kDiskFlag = 4;
constexpr std::uint8_t kPositionsFlag = 8;
constexpr std::uint8_t kSaturatedFlag = 16;
constexpr std::uint8_t kLoadedFlag = 32;

}  // namespace

Buffer encode_heartbeat(const Heartbeat& heartbeat) {
  codec::Writer body;
  body.u64(heartbeat.sent_at);
  body.u64(heartbeat.echo);
  body.u64(heartbeat.held);
  const auto flags = static_cast<std::uint8_t>(
      (heartbeat.is_keepalive ? kKeepaliveFlag : 0) | (heartbeat.gossip.empty() ? 0 : kGossipFlag) |
      (heartbeat.disk ? kDiskFlag : 0) | (heartbeat.positions ? kPositionsFlag : 0) |
      (heartbeat.is_saturated ? kSaturatedFlag : 0) | (heartbeat.is_loaded ? kLoadedFlag : 0));
  if (heartbeat.wall_ms || flags != 0) {
    body.u64(heartbeat.wall_ms.value_or(0));
  }
  if (flags != 0) {
    body.u8(flags);
  }
  if (!heartbeat.gossip.empty()) {
    body.sized_bytes(heartbeat.gossip);
  }
  if (heartbeat.disk) {
    body.varint(heartbeat.disk->position);
    body.varint(heartbeat.disk->repairs);
  }
  if (heartbeat.positions) {
    body.varint(heartbeat.positions->next);
    body.varint(heartbeat.positions->received);
  }
  return body.take_buffer();
}

std::optional<Heartbeat> decode_heartbeat(ByteView body) {
  codec::Reader reader(body);
  Heartbeat heartbeat{.sent_at = reader.u64(), .echo = reader.u64(), .held = reader.u64()};
  if (!reader.ok()) {
    return std::nullopt;
  }
  if (const std::uint64_t wall_ms = reader.u64(); reader.ok()) {
    heartbeat.wall_ms = wall_ms;
  }
  const std::uint8_t flags = reader.u8();
  heartbeat.is_keepalive = reader.ok() && (flags & kKeepaliveFlag) != 0;
  heartbeat.gossip = (flags & kGossipFlag) != 0 ? reader.sized_bytes() : ByteView();
  heartbeat.is_saturated = (flags & kSaturatedFlag) != 0;
  heartbeat.is_loaded = (flags & kLoadedFlag) != 0;
  if ((flags & kDiskFlag) != 0) {
    const DiskProgress disk{reader.varint(), reader.varint()};
    heartbeat.disk = reader.ok() ? std::optional(disk) : std::nullopt;
  }
  if ((flags & kPositionsFlag) != 0) {
    const LinkPositions positions{reader.varint(), reader.varint()};
    heartbeat.positions = reader.ok() ? std::optional(positions) : std::nullopt;
  }
  return heartbeat;
}

}  // namespace quorate::peer
