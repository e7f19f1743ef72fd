#pragma once
// Messages for tests of their encoding.

#include <vector>

#include "consensus/contract/message_fields.h"
#include "consensus/zab/wire.h"

namespace quorate::zab {

/// One message of each type, with every field different from its default.
inline std::vector<Message> one_of_each() {
  const Term epoch(300);
  const EntryId id{LogIndex(70000), Term(299)};
  return {Notification{epoch, id},
          NotificationResponse{epoch, Term(301), true, true},
          NewEpoch{epoch, true},
          AckEpoch{epoch, id, true, true},
          Sync{epoch, id, LogIndex(69999)},
          Broadcast{epoch, LogIndex(70000), LogIndex(69999)},
          AppendAccepted{epoch, LogIndex(consensus::kLargestNumber), true},
          AppendRejected{epoch, LogIndex(5), id},
          Heartbeat{epoch, 9, LogIndex(8), LogIndex(7), true},
          HeartbeatResponse{epoch, 9, LogIndex(8), true, true},
          CommitNotice{epoch, LogIndex(4)},
          ReadRequest{epoch, Incarnation(0xFFFFFFFFFFFFFFFF), 3},
          ReadResponse{epoch, Incarnation(0xFFFFFFFFFFFFFFFF), 3, LogIndex(2), true},
          TimeoutNow{epoch},
          Quiesce{epoch, LogIndex(8), LogIndex(7)},
          Wake{epoch}};
}

}  // namespace quorate::zab
