#include "net/peer/heartbeat.h"

#include "codec/reader.h"
#include "codec/writer.h"

namespace quorate::peer {

Buffer encode_heartbeat(const Heartbeat& heartbeat) {
  codec::Writer body;
  body.u64(heartbeat.sent_at);
  body.u64(heartbeat.echo);
  body.u64(heartbeat.held);
  if (heartbeat.wall_ms) {
    body.u64(*heartbeat.wall_ms);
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
  return heartbeat;
}

}  // namespace quorate::peer
