#pragma once
// The parts of a replica's volatile state that exist only in one role. A crash loses all of it, by design.
//
// These value types are members of MultiPaxosCore. A file name in a comment says which file changes the value.

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/fifo.h"
#include "base/ids.h"
#include "consensus/contract/entry.h"
#include "consensus/contract/input.h"
#include "consensus/leadership/leader_state.h"
#include "consensus/multipaxos/follower_progress.h"
#include "consensus/quorum/tally.h"

namespace quorate::multipaxos {

/// The responses of one acceptor in phase 1 (proposer.cc).
struct PromiseProgress {
  explicit PromiseProgress(NodeId whom) : node(whom) {}

  NodeId node;
  bool has_reported = false;  ///< true once the node's Promise has arrived, which fills the next three fields
  bool conditional = false;   ///< the node may have lost its log tail; its promise counts only if all voters promise
  LogIndex decided;
  LogIndex last;
  TermRuns reported;        ///< slots for which the node has reported either a value or the absence of one
  std::uint64_t probe = 0;  ///< the number of the probes that follow the last request; 0: none was sent
  consensus::StallDetector stall;
};

/// A value found in phase 1, with the highest ballot in which it was accepted.
struct AcceptedValue {
  Term accepted;
  consensus::Entry entry;
};

/// A pre-vote or a phase 1 in progress (election.cc, proposer.cc).
struct Campaign {
  Term ballot;
  quorum::Tally tally;  ///< the responses to the pre-vote
  quorum::Tally unconditional_tally;
  bool by_transfer = false;
  // Used only in phase 1:
  LogIndex first;        ///< the first slot that is not committed here
  WriteSeq own_promise;  ///< the candidate's own promise counts once this write is durable; none: it is durable
  std::vector<PromiseProgress> acceptors;  ///< sorted by node, without self
  std::map<LogIndex, AcceptedValue> found;
};

/// A write of the leader that is not durable yet (leader.cc).
struct OwnWrite {
  WriteSeq write_seq;
  LogIndex first;
  LogIndex last;
};

/// The state that only a leader has (leader.cc, reads.cc).
struct Leadership : consensus::LeaderState {
  LogIndex first;  ///< all slots from here on are proposed in this leader's ballot
  LogIndex last;   ///< the last proposed slot
  /// The first slot with a new value from this leader, rather than a recovered one. It is none if phase 1 found a
  /// membership change.
  LogIndex own_from;
  /// The slot of a proposed membership change. Nothing else is proposed until it is committed.
  std::optional<LogIndex> change;
  std::vector<consensus::Proposal> waiting;  ///< proposals that wait for `change` or for room in the window
  std::vector<Follower> followers;           ///< sorted by node, without self
  TermRuns own_accepted;                     ///< slots that the leader has accepted durably in its ballot
  Fifo<OwnWrite> own_writes;

  /// Caches the last encoded Accept, because all followers get the same bytes.
  struct {
    Term term;
    LogIndex decided;
    Buffer bytes;
  } last_accept;
};

/// The slots that this replica has requested from another node (learner.cc).
struct Learning {
  NodeId from;
  LogIndex target;          ///< the index that this replica wants to reach
  LogIndex requested;       ///< the last slot of the most recent LearnRequest
  LogIndex chosen_at_tick;  ///< `chosen_` at the last timer tick; if it has not advanced, no response has arrived
  std::uint64_t probe = 0;  ///< the number of the probes that follow that request; 0: none was sent
};

/// A membership change that is accepted but not committed.
struct PendingChange {
  Term term;
  consensus::Configuration configuration;
};

/// A write of the decided index that is not durable yet.
struct DecidedWrite {
  WriteSeq write_seq;
  LogIndex decided;
};

}  // namespace quorate::multipaxos
