#pragma once
// The parts of a replica's state. Cells are durable once written. Attempts and recovery progress are lost in a crash.
// That is safe, because a ballot is never used twice.
//
// These value types are members of PaxosCore. A file name in a comment says which file changes the value.

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "consensus/paxos/cell.h"
#include "consensus/quorum/tally.h"

namespace quorate::paxos {

/// Orders cells by name.
struct ByName {
  using is_transparent = void;
  static ByteView view_of(const Buffer& name) { return name.view(); }
  static ByteView view_of(ByteView name) { return name; }
  template <class A, class B>
  bool operator()(const A& a, const B& b) const {
    return view_of(a) < view_of(b);
  }
};
template <class Value>
using ByCell = std::map<Buffer, Value, ByName>;

/// The acceptor's state of a cell (acceptor.cc).
struct Cell : AcceptorCell {
  WriteSeq written;  ///< the cell's last write; messages that report the cell's state wait until it is durable
};

/// An attempt of this replica, as proposer, to decide one cell (proposer.cc).
struct Attempt {
  enum class Phase : std::uint8_t {
    waiting,    ///< lost to a higher ballot; the back-off timer will start the next round
    preparing,  ///< phase 1
    accepting,  ///< phase 2
  };
  Phase phase = Phase::waiting;
  Ballot ballot;
  std::optional<Buffer> client_value;  ///< the client's value, proposed if nothing was accepted; none for a pure read
  Ballot found;                        ///< phase 1: the highest ballot with an accepted value
  Buffer value;                        ///< the value of `found`; in phase 2, the proposed value
  quorum::Tally tally;                 ///< the responses in this phase
  Ballot refused_for;                  ///< the highest promised ballot that a refusal has reported
  bool is_old = false;                 ///< the attempt was already waiting for responses when the timer last fired
  std::map<NodeId, std::uint64_t> probes;  ///< per voter, the number of the probes that follow the last request
  std::vector<RequestId> reads;            ///< reads that arrived before the round began: this round can serve them
  std::vector<RequestId> late_reads;
};

/// A vote of this replica's own acceptor that is not durable yet.
struct OwnVote {
  WriteSeq write_seq;
  Buffer cell;
  Ballot ballot;
  Attempt::Phase phase = Attempt::Phase::preparing;
};

/// The progress of a recovery, in which an acceptor that lost its state requests the state of the others (recovery.cc).
struct RecoveryProgress {
  struct NodeProgress {
    Buffer after;  ///< the node has reported all cells up to and including this cell name
    bool complete = false;
    bool conditional = false;
    std::uint64_t probe = 0;  ///< the number of the probes that follow the last request; 0: none was sent
  };
  struct AcceptedValue {
    Ballot accepted;
    Buffer value;
  };
  Ballot ballot;
  std::uint64_t refused_for = 0;  ///< the highest promised round that a node reported when it refused this recovery
  std::map<NodeId, NodeProgress> reported;
  ByCell<AcceptedValue> found;  ///< accepted values that are not known to be decided
};

}  // namespace quorate::paxos
