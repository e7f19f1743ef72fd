#pragma once
// The steps of a playground run as JSON, for the page of `quorate sim --serve`. The page can also run without
// a server. A link describes a whole run, so no request depends on an earlier one.
//
// A link is PROTOCOL/BEGIN/ACTIONS. BEGIN is a seed, SEED-NODES, or the name of a scenario. ACTIONS are separated by
// commas: "12:crash.n1,30:write.n2.x" crashes n1 after step 12.

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/embedded_text.h"
#include "consensus/contract/protocol.h"

namespace quorate {

struct PlayLink {
  const consensus::Protocol* protocol = nullptr;
  std::uint64_t seed = 1;
  std::uint64_t nodes = 5;
  std::optional<EmbeddedText> scenario;  ///< if set, `seed` and `nodes` are not used
  struct Action {
    std::uint64_t step = 0;
    std::string words;
  };
  std::vector<Action> actions;  ///< in the order of their steps
};

/// The most steps of a run. This limits the time and memory that a request needs.
inline constexpr std::uint64_t kMaxPlaySteps = 20'000;
inline constexpr std::size_t kMaxPlayActions = 500;

/// Nothing if the link is invalid.
[[nodiscard]] std::optional<PlayLink> parse_play_link(std::string_view link);

/// Answers the page's requests. A page fetches a run part by part, so the latest run of each protocol is cached.
/// Otherwise each part would need a replay of all earlier steps.
class PlayAnswers {
 public:
  PlayAnswers();
  ~PlayAnswers();
  PlayAnswers(const PlayAnswers&) = delete;
  PlayAnswers& operator=(const PlayAnswers&) = delete;

  /// The question "scenarios" lists all protocols with their scenarios. "play/LINK?from=N&count=N" returns at most
  /// `count` steps: the first has the full state, the others only the changes. Returns nothing if there is no such run.
  [[nodiscard]] std::optional<std::string> answer(std::string_view question);

 private:
  class Replay;
  std::map<const consensus::Protocol*, std::unique_ptr<Replay>> latest_;
};

}  // namespace quorate
