#pragma once
// Defines kLeaderSuspected, the only value of RoleChanged::reason that services check for.

#include <string_view>

namespace quorate::consensus {

/// RoleChanged::reason of a follower that gives up on its leader because of PeerSuspected, before the election timeout.
inline constexpr std::string_view kLeaderSuspected = "the leader was silent for longer than usual";

}  // namespace quorate::consensus
