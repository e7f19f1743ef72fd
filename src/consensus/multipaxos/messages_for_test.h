#pragma once
// Messages for tests of their encoding.

#include <vector>

#include "consensus/contract/message_fields.h"
#include "consensus/multipaxos/ballot.h"
#include "consensus/multipaxos/wire.h"

namespace quorate::multipaxos {

/// One message of each type, with every field different from its default.
inline std::vector<Message> one_of_each() {
  const Term ballot = Ballot{300, 2}.term();
  const Term other = Ballot{7, 1}.term();
  const LogIndex one(130);
  const LogIndex two(consensus::kLargestNumber);
  return {PreVoteRequest{ballot, one},
          PreVoteResponse{ballot, other, true, true},
          Prepare{ballot, one, true},
          Promise{ballot, one, two, LogIndex(5), true},
          PromisedRun{ballot, one, other, other},
          Refused{ballot, other},
          Accept{ballot, other, one},
          Accepted{ballot, one, two},
          Decide{ballot, one},
          LearnRequest{ballot, one, two, other},
          Learned{ballot, one, two, LogIndex(9)},
          Confirmed{ballot, one, two, other},
          Heartbeat{ballot, 9, one, two, LogIndex(3), true},
          HeartbeatResponse{ballot, 9, one, two, true},
          DecideAck{ballot, one},
          ReadRequest{ballot, Incarnation(~0ULL), 9},
          ReadResponse{ballot, Incarnation(4), 9, one, true},
          CampaignNow{ballot},
          ProbeResponse{ballot, 9}};
}

}  // namespace quorate::multipaxos
