#pragma once
// Defines the one RoleChanged::reason that services react to.

#include <string_view>

namespace quorate::consensus {

/// RoleChanged::reason of a follower that gives up on its leader because of PeerSuspected, before the election timeout.
inline constexpr std::string_view kLeaderSuspected = "the leader was silent for longer than usual";

}  // namespace quorate::consensus
