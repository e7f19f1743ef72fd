#pragma once
// The one cause of a role change to which services react.

#include <string_view>

namespace quorate::consensus {

/// RoleChanged::reason of a follower that gives up its leader because of PeerSuspected, before the election time-out.
inline constexpr std::string_view kLeaderSuspected = "the leader was silent for longer than usual";

}  // namespace quorate::consensus
