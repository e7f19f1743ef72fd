// Malicious WebSocket frames. The reader must not crash or exceed its limit, and must find the same events however
// the bytes are split into chunks.
//
// Input: the chunk size, then bytes.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "net/rpc/websocket/frames.h"
#include "target.h"

namespace quorate::fuzz::websocket {

using Event = rpc::FrameReader::Event;

constexpr std::size_t kMaxMessageBytes = 300;

std::vector<std::pair<Event, std::string>> events_of(std::string_view bytes, std::size_t piece) {
  rpc::FrameReader reader(kMaxMessageBytes);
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

void run(ByteView input) {
  const ByteView bytes = input.substr(1);
  QUORATE_ASSERT(events_of(bytes, tag_of(input) + 1) == events_of(bytes, input.size()), "pieces change nothing");
}

Seeds seeds() { return {tagged(2, "\x01\x82maskab\x89\x81maskp\x80\x81maskc\x88\x80mask")}; }

const Target kTarget("websocket", seeds, run);

}  // namespace quorate::fuzz::websocket
