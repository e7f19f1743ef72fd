#pragma once
// Returns the steps of a playground run as JSON, for `quorate sim serve` and for the WebAssembly build. Each request
// carries a link (play_link.h) that describes the whole run, so no request depends on an earlier one.

#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace quorate {

/// Handles the playground's requests. The browser fetches a run in parts, so the latest few runs are cached. Otherwise
/// each part would require replaying all earlier steps.
class PlayHandler {
 public:
  PlayHandler();
  ~PlayHandler();
  PlayHandler(const PlayHandler&) = delete;
  PlayHandler& operator=(const PlayHandler&) = delete;

  /// The request "protocols" lists the simulated protocols. "play/LINK?from=N&count=N" returns at most
  /// `count` steps: the first has the full state, the others only the changes. Returns nullopt if there is no such run.
  [[nodiscard]] std::optional<std::string> respond(std::string_view question);

 private:
  class Replay;
  std::deque<std::unique_ptr<Replay>> latest_;  ///< newest first
};

}  // namespace quorate
