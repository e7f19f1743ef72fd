#pragma once
// Messages for tests of their encoding.

#include <vector>

#include "consensus/paxos/wire.h"

namespace quorate::paxos {

inline constexpr Ballot kBallot{300, NodeId(2), Incarnation(~0ULL)};
inline constexpr Ballot kOther{7, NodeId(1), Incarnation(3)};

/// One message of each type, with every field different from its default.
inline std::vector<Message> one_of_each() {
  return {Prepare{"cell", kBallot},
          Promise{"cell", kBallot, kOther, "value"},
          Accept{"cell", kBallot, "value"},
          Accepted{"cell", kBallot},
          Refused{"cell", kOther, kBallot},
          Decided{"cell", "value"},
          RecoveryRequest{kBallot, "after"},
          RecoveryResponse{kBallot, "after", true, true, {{"a", kOther, "x", false}, {"b", Ballot(), "", true}}},
          ProbeResponse{"cell", 9}};
}

}  // namespace quorate::paxos
