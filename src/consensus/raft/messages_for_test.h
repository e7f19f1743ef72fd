#pragma once
// Messages for tests of their encoding.

#include <vector>

#include "consensus/contract/message_fields.h"
#include "consensus/raft/wire.h"

namespace quorate::raft {

/// One message of each type, with every field different from its default.
inline std::vector<Message> one_of_each() {
  const Term term(300);
  const EntryId id{LogIndex(70000), Term(299)};
  return {PreVoteRequest{term, id},
          PreVoteResponse{term, Term(301), true, true},
          VoteRequest{term, id, true},
          VoteResponse{term, true, true},
          AppendEntries{term, id, LogIndex(69999)},
          AppendAccepted{term, LogIndex(consensus::kLargestNumber)},
          AppendRejected{term, LogIndex(5), id},
          Heartbeat{term, 9, LogIndex(8), LogIndex(7), true},
          HeartbeatResponse{term, 9, LogIndex(8), true},
          CommitNotice{term, LogIndex(4)},
          ReadRequest{term, Incarnation(0xFFFFFFFFFFFFFFFF), 3},
          ReadResponse{term, Incarnation(0xFFFFFFFFFFFFFFFF), 3, LogIndex(2), true},
          TimeoutNow{term},
          Quiesce{term, LogIndex(8), LogIndex(7)},
          Wake{term}};
}

}  // namespace quorate::raft
