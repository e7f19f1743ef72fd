#pragma once
// The steps of a playground run as JSON, for the page of `quorate sim --serve`. The page can also run without
// a server. A link describes a whole run, so no request depends on an earlier one.

#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace quorate {

/// Answers the page's requests. A page fetches a run part by part, so the latest few runs are cached.
/// Otherwise each part would need a replay of all earlier steps.
class PlayHandler {
 public:
  PlayHandler();
  ~PlayHandler();
  PlayHandler(const PlayHandler&) = delete;
  PlayHandler& operator=(const PlayHandler&) = delete;

  /// The question "scenarios" lists all protocols with their scenarios. "play/LINK?from=N&count=N" returns at most
  /// `count` steps: the first has the full state, the others only the changes. Returns nothing if there is no such run.
  [[nodiscard]] std::optional<std::string> respond(std::string_view question);

 private:
  class Replay;
  std::deque<std::unique_ptr<Replay>> latest_;  ///< the newest first
};

}  // namespace quorate
