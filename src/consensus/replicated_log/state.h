#pragma once
// The parts of a replica's volatile state that exist only in one role. A crash loses all of it, by design.
//
// These structs are members of ReplicatedLogCore. The comment on each names the file that modifies it.

#include <algorithm>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/fifo.h"
#include "base/ids.h"
#include "consensus/leadership/leader_state.h"
#include "consensus/quorum/tally.h"
#include "consensus/replicated_log/progress.h"

namespace quorate::consensus {

/// An election in which this node is the pre-candidate or candidate (election.h).
struct Campaign {
  quorum::Tally votes;  ///< the votes granted and rejected so far
  /// Like `votes`, without the grants of voters that may have lost the end of their log.
  quorum::Tally unconditional_votes;
  WriteSeq own_vote;  ///< this node's own vote counts once this write is durable
  bool by_transfer = false;
};

/// A write of the leader that is not durable yet (leader.h).
struct OwnWrite {
  WriteSeq write_seq;
  LogIndex last;
};

/// The state that only a leader has (leader.h, reads.h, quiescence.h).
struct Leadership : LeaderState {
  std::vector<Progress> followers;  ///< sorted by node, without self
  LogIndex own_match;               ///< the leader's own match index: its log is durable up to here
  Fifo<OwnWrite> own_writes;
  LogIndex settled_membership;  ///< index of the last configuration entry whose commit has been handled

  /// Caches the last encoded AppendEntries, because followers with the same next index get the same bytes.
  struct {
    EntryId previous;
    LogIndex commit;
    Buffer bytes;
  } last_append;

  /// The minimum match index, as far as this leader knows.
  [[nodiscard]] LogIndex lowest_match() const {
    LogIndex lowest = own_match;
    for (const Progress& follower : followers) {
      lowest = std::min(lowest, follower.match());
    }
    return lowest;
  }
};

}  // namespace quorate::consensus
