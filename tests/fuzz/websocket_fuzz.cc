// Hostile frames of a WebSocket. The reader must not crash or exceed its limit, and must find the same events however
// the bytes are cut into pieces.
//
// Input: the size of the pieces, then bytes.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "net/rpc/websocket/frames.h"

namespace {

using Event = quorate::rpc::FrameReader::Event;

constexpr std::size_t kMaxMessageBytes = 300;

std::vector<std::pair<Event, std::string>> events_of(std::string_view bytes, std::size_t piece) {
  quorate::rpc::FrameReader reader(kMaxMessageBytes);
  std::vector<std::pair<Event, std::string>> events;
  for (std::size_t at = 0; at < bytes.size(); at += piece) {
    for (std::string_view rest = bytes.substr(at, piece); !rest.empty();) {
      std::string content;
      const Event event = reader.next(rest, content);
      QUORATE_ASSERT(content.size() <= kMaxMessageBytes, "a message keeps the limit", content.size());
      if (event == Event::message || event == Event::ping) {
        events.emplace_back(event, std::move(content));
      } else if (event != Event::needs_more) {
        events.emplace_back(event, "");
        return events;
      }
    }
  }
  return events;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size < 2) {
    return 0;
  }
  const std::string_view bytes(reinterpret_cast<const char*>(data) + 1, size - 1);
  QUORATE_ASSERT(events_of(bytes, data[0] + 1U) == events_of(bytes, bytes.size()), "pieces change nothing");
  return 0;
}
