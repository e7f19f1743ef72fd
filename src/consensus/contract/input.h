#pragma once
// The inputs of a core. The runtime batches them: all proposals of a loop iteration come as one Propose, all reads as
// one Read.

#include <cstdint>
#include <span>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "consensus/contract/entry.h"

namespace quorate::consensus {

/// The timers of a core. At most one of each kind is armed.
enum class TimerKind : std::uint8_t {
  election,   ///< no leader was heard from for too long, or an election has not finished in time
  heartbeat,  ///< a leader's next heartbeat
  retry,      ///< a proposer's or candidate's back-off has ended, or a probe must be repeated
  notice,     ///< a delayed commit notification must now be sent
};

/// A timer that SetTimer started has expired. It is no longer armed.
struct TimerFired {
  TimerKind kind = TimerKind::election;
};

/// A message from the same group's core on another node. It may be delayed, duplicated or from an earlier incarnation.
/// `entries` are the attached entries, with consecutive indexes. They may be only a prefix of what the sender attached.
/// Entries are attached at send time. So in a protocol that can overwrite individual log slots, some may have been
/// replaced since the sending core built the message. The runtime detects this only for the last attached entry.
struct Receive {
  NodeId from;
  ByteView message;
  std::span<const Entry> entries;
  /// True if the node has memory for more entries that are not durable yet. A follower then keeps up with its leader
  /// while its disk stalls (docs/internals/design/faults.md#stalled-disks).
  bool has_room = false;
};

/// A client's request to append one entry.
struct Proposal {
  RequestId request_id;
  Buffer payload;
  NodeId origin;  ///< the node whose client waits for the result, if it is another node; else none
};

/// A batch of proposals. The core responds to each proposal with Appended or Dropped.
struct Propose {
  std::vector<Proposal> batch;
};

/// Requests a membership change. Results in Appended or Dropped.
struct Reconfigure {
  RequestId request_id;
  Membership target;
  std::vector<MemberUrls> member_urls;  ///< the URLs of all members of `target`, sorted by node; may be empty
};

struct TransferLeadership {
  NodeId to;  ///< the new leader; none: choose the reachable voter with the longest log
};

/// Requests a read index for all linearizable reads of one loop iteration, which share one request id. The core
/// responds with ServeRead or Dropped.
struct Read {
  RequestId request_id;
};

/// The write `write_seq` and every earlier one are durable.
struct Persisted {
  WriteSeq write_seq;
};

/// The state machine has applied everything up to `index`.
struct Applied {
  LogIndex index;
};

/// The runtime has a snapshot of everything up to `id`. The log may be discarded up to there.
struct SnapshotTaken {
  EntryId id;
  Membership membership;
};

/// Another replica offers a snapshot of its state up to `id`. The core emits InstallSnapshot if it needs the snapshot.
struct SnapshotOffered {
  NodeId from;
  EntryId id;
};

/// The snapshot of an InstallSnapshot is complete, verified and durable, as `generation` of the group's records. The
/// core switches to it with Persist{ResetTo}, or ignores it if its own log has caught up meanwhile.
struct SnapshotReceived {
  EntryId id;
  Membership membership;  ///< the membership as of entry `id`
  Generation generation;
};

/// The result of a SendSnapshot, reported exactly once. If `delivered` is true, the receiver has durably stored the
/// state up to `index`.
struct SnapshotSent {
  NodeId to;
  bool delivered = false;
  LogIndex index;
};

/// A Send with attached entries was not sent: the entries were replaced or discarded, or the link's queue was full.
struct SendDropped {
  NodeId to;
  LogIndex first;
  LogIndex last;
};

/// The link to a node is up. A new incarnation means that the node restarted and lost its volatile state; if its disk
/// was damaged, it may have lost durable state too. After this input no message of an earlier incarnation of that node
/// arrives. With the same incarnation, earlier messages may be lost or may still arrive.
struct PeerUp {
  NodeId node;
  Incarnation incarnation;
};

/// The link to a node is down (reset, refused or silent). This is a hint; the node may be alive.
struct PeerDown {
  NodeId node;
  Incarnation incarnation;
};

/// A node has been silent for unusually long, but the link is still up. Like PeerDown, this is only a hint.
struct PeerSuspected {
  NodeId node;
};

/// Whether clients of this replica read or watch its state without asking the leader. A hint: it affects only how soon
/// the replica learns of commits (CoreConfig::notifies_readers).
struct LocalReaders {
  bool any = false;
};

/// The node's disk was rolled back, so the replica may have lost any number of its last writes. It continues as with
/// PersistedState::uncertain_tail. It must not know a leader.
struct RolledBack {
  /// The highest term that the voters have reported since this node started. No lost promise that still counts is
  /// higher. Protocols without a log ask the voters themselves.
  Term highest_term{};
  /// Undoes an earlier input: the lost writes belong to another branch of a forked history.
  bool is_withdrawn = false;
};

using Input = std::variant<TimerFired, Receive, Propose, Reconfigure, TransferLeadership, Read, Persisted, Applied,
                           SnapshotTaken, SnapshotOffered, SnapshotReceived, SnapshotSent, SendDropped, PeerUp,
                           PeerDown, PeerSuspected, LocalReaders, RolledBack>;

}  // namespace quorate::consensus
