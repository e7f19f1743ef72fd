#pragma once
// The messages that Raft and ZAB have in common, and their fields. Each protocol adds its own, for elections and for
// entries, and defines the encoding in its wire.h.
//
// Raft's names are used; README.md lists the ZAB equivalents.

#include <cstdint>
#include <string>
#include <type_traits>

#include "base/ids.h"
#include "base/version.h"
#include "consensus/contract/message_fields.h"

namespace quorate::consensus {

/// Acknowledges one append. Up to `match`, the sender's log is durable and equals the log of the leader of `term`.
struct AppendAccepted {
  Term term;
  LogIndex match;
  /// Disk damage destroyed the sender's record of its votes and acknowledgements. It still receives entries, but does
  /// not count toward a quorum.
  bool uncounted = false;
  std::uint64_t loss = 0;  ///< the Loss::Kind of data that the sender has lost; sent only with CoreConfig::may_quiesce
};
struct AppendRejected {
  Term term;
  LogIndex rejected;  ///< the index of the append's previous entry
  /// The last entry at which the two logs may still match, so the leader can retry from there. It is the sender's last
  /// entry up to `rejected` whose term is not above the leader's term at `rejected`.
  EntryId hint;
  std::uint64_t loss = 0;  ///< a Loss::Kind: which data the sender has lost; see AppendAccepted
};

/// Sent by the leader at regular intervals, and to start each round that confirms linearizable reads.
struct Heartbeat {
  Term term;
  std::uint64_t round = 0;
  LogIndex commit;       ///< the leader's commit index; the receiver adopts it only as far as the logs match
  LogIndex min_match;    ///< the minimum match index: every member has all entries up to it
  bool regular = false;  ///< true if sent by the heartbeat timer, false if sent for a read
};
struct HeartbeatResponse {
  Term term;
  std::uint64_t round = 0;
  LogIndex verified;              ///< up to here the sender's log equals the leader's
  bool regular = false;           ///< copied from the heartbeat
  bool uncounted = false;         ///< a damaged disk may have lost the sender's votes; it counts toward no quorum
  std::uint64_t loss = 0;         ///< a Loss::Kind: which data the sender has lost; see AppendAccepted
  std::uint64_t has_readers = 0;  ///< 1 if clients read or watch the sender's local state (LocalReaders)
  std::uint64_t has_room = 0;     ///< 1 if the entries up to `verified` need not count against the leader's window
};
/// Carries only the commit index, so that a follower with waiting clients need not wait for the next heartbeat.
struct CommitNotice {
  Term term;
  LogIndex commit;
};

/// A follower's ReadIndex request: it asks the leader for the index that it must apply before serving its reads.
struct ReadRequest {
  Term term;
  /// Identifies the sender's incarnation, so that it can ignore responses meant for an earlier one (L-03).
  Incarnation incarnation;
  std::uint64_t number = 0;  ///< increases with each read of that incarnation; a response serves all reads up to it
};
struct ReadResponse {
  Term term;
  Incarnation incarnation;
  std::uint64_t number = 0;
  LogIndex index;
  bool served = false;  ///< false: the sender cannot serve the read
};

/// The leader transfers leadership: the receiver campaigns at once (thesis 3.10).
struct TimeoutNow {
  Term term;
};

/// The leader's last message before it stops its heartbeats. The receiver stops its election timer, and does not
/// respond. Quiesce and Wake are sent only with CoreConfig::may_quiesce.
struct Quiesce {
  Term term;
  LogIndex commit;     ///< the leader's commit index, which is also its last index
  LogIndex min_match;  ///< the minimum match index; see Heartbeat
};
/// Wakes a quiesced group: the sender's election timer is running, and it asks for a message from the leader.
struct Wake {
  Term term;
};

/// The field number of the added field `loss` in a follower's responses.
inline constexpr std::uint64_t kLossField = 2;

/// Lists the fields of a common message after its term, for both encoding and decoding: `io` is a writer or a reader.
template <class Fields, class M>
void common_fields(Fields& io, M& m) {
  using One = std::remove_cvref_t<M>;
  if constexpr (std::is_same_v<One, AppendAccepted>) {
    io.number(m.match);
    io.rare_flag(m.uncounted);
    io.added(kLossField, 0, m.loss);
  } else if constexpr (std::is_same_v<One, AppendRejected>) {
    io.number(m.rejected);
    io.entry(m.hint);
    io.added(kLossField, 0, m.loss);
  } else if constexpr (std::is_same_v<One, Heartbeat>) {
    io.number(m.round);
    io.number(m.commit);
    io.number(m.min_match);
    io.flag(m.regular);
  } else if constexpr (std::is_same_v<One, HeartbeatResponse>) {
    io.number(m.round);
    io.number(m.verified);
    io.flag(m.regular);
    io.rare_flag(m.uncounted);
    io.added(kLossField, 0, m.loss);
    io.added(kHasReadersField, 0, m.has_readers);
    io.added(kHasRoomField, 0, m.has_room);
  } else if constexpr (std::is_same_v<One, CommitNotice>) {
    io.number(m.commit);
  } else if constexpr (std::is_same_v<One, ReadRequest>) {
    io.any(m.incarnation);
    io.number(m.number);
  } else if constexpr (std::is_same_v<One, ReadResponse>) {
    io.any(m.incarnation);
    io.number(m.number);
    io.number(m.index);
    io.flag(m.served);
  } else if constexpr (std::is_same_v<One, Quiesce>) {
    io.number(m.commit);
    io.number(m.min_match);
  } else {
    static_assert(is_one_of<One, TimeoutNow, Wake>);
  }
}

}  // namespace quorate::consensus
