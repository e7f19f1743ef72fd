#pragma once
// The parts of a replica's volatile state that exist only in one role. A crash loses all of it, by design.
//
// Values inside PrefixLogCore. Each comment names the file that changes the value.

#include <cstdint>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/fifo.h"
#include "base/ids.h"
#include "consensus/leadership/leader_state.h"
#include "consensus/prefix_log/progress.h"
#include "consensus/quorum/tally.h"

namespace quorate::consensus {

/// An election in which this node is the pre-candidate or candidate (election.h).
struct Campaign {
  quorum::Tally votes;       ///< all answers
  quorum::Tally firm_votes;  ///< all answers except conditional grants
  WriteSeq own_vote;         ///< this node's own vote counts once this write is durable
  bool by_transfer = false;
};

/// A write of the leader that is not durable yet (replication.h).
struct OwnWrite {
  WriteSeq write_seq;
  LogIndex last;
};

/// The state that only a leader has (replication.h, reads.h, rest_of_leader.h).
struct Leadership : LeaderState {
  std::vector<Progress> followers;  ///< sorted by node, without self
  LogIndex own_match;               ///< the leader's own log is durable up to here: it counts itself only so far
  Fifo<OwnWrite> own_writes;
  LogIndex settled_membership;  ///< the last membership whose commit was handled
  /// While the leader rests: the delay of its heartbeat timer, in heartbeat intervals. 0: the timer is off.
  std::uint64_t pause = 0;

  /// The last AppendEntries encoded: followers with the same next index get the same bytes.
  struct {
    EntryId previous;
    LogIndex commit;
    Buffer bytes;
  } last_append;
};

}  // namespace quorate::consensus
