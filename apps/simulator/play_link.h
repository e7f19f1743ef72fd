#pragma once
// A link (part of a URL) describes a whole playground run, in the form PROTOCOL/BEGIN/ACTIONS. BEGIN is a seed, a seed
// and a node count (SEED-NODES), or the name of a scenario. The special links "zab/lock" and "raft/ranges" run whole
// servers. ACTIONS are separated by commas:
// "12:crash.n1,30:write.n2.x=1" crashes n1 after step 12.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/embedded_text.h"
#include "consensus/contract/protocol.h"

namespace quorate {

struct PlayLink {
  enum class Kind : std::uint8_t { cores, lock, ranges };
  Kind kind = Kind::cores;
  const consensus::Protocol* protocol = nullptr;
  std::uint64_t seed = 1;
  std::uint64_t nodes = 5;
  std::optional<EmbeddedText> scenario;  ///< if set, `seed` and `nodes` are not used
  struct Action {
    std::uint64_t step = 0;
    std::string command;
  };
  std::vector<Action> actions;  ///< in the order of their steps
};

inline constexpr std::size_t kMaxPlayActions = 500;

/// Parses the part of a URL that describes a playground run; nullopt if it is invalid.
[[nodiscard]] std::optional<PlayLink> parse_play_link(std::string_view link);

}  // namespace quorate
