#pragma once
// The messages between two replicas of a Multi-Paxos group, one struct each ("Paxos Made Simple", section 3, for the
// slots of a log), and their encoding (contract/message_fields.h).
//
// Invariants: 1. `ballot` is the first field of each message. In a message that is not about a particular ballot, it is
//                the highest ballot that the sender has promised.
//             2. values are sent as attached entries, each with the term in which it was first proposed. A message has
//                one run of consecutive slots with equal terms. Slot and term identify a value, so a receiver refuses
//                an entry whose term differs from the term in the message.
// README.md describes what a receiver does. Pure functions.

#include <cstdint>
#include <optional>
#include <variant>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/version.h"
#include "codec/added_fields.h"

namespace quorate::multipaxos {

// ---- elections ------------------------------------------------------------------------------------------

/// Asks whether the receiver would promise `ballot`. Changes nothing on either side.
struct PreVoteRequest {
  Term ballot;
  LogIndex decided;  ///< the sender knows all slots up to here to be decided
};
struct PreVoteResponse {
  Term ballot;  ///< the highest ballot that the sender has promised; may be none
  Term requested;
  bool granted = false;
  bool conditional = false;  ///< the sender may have lost its log tail, so its grant counts only if all voters grant
};
/// Phase 1a: asks an acceptor to promise `ballot` for every slot from `first` on.
struct Prepare {
  Term ballot;
  LogIndex first;
  /// The campaign was started by CampaignNow, so acceptors respond even while the leader is alive.
  bool by_transfer = false;
  /// If not 0, this repeats an earlier Prepare. An acceptor that has already promised sends ProbeResponse, no values.
  std::uint64_t probe = 0;
};
/// Phase 1b: the sender will accept nothing below `ballot`. PromisedRun messages follow. They carry the sender's
/// accepted values from `first` on, except those that it knows to be decided.
struct Promise {
  Term ballot;
  LogIndex first;    ///< the first slot that the Prepare asked about
  LogIndex decided;  ///< the sender knows all slots up to here to be decided, and sends them on request
  LogIndex last;     ///< the last accepted slot
  bool conditional = false;
};
/// Reports a run of accepted slots, whose entries are attached. If some slots do not arrive, the candidate asks for the
/// rest with another Prepare of the same ballot.
struct PromisedRun {
  Term ballot;
  LogIndex after;  ///< the sender has accepted nothing between this slot and the first attached one
  Term term;
  Term accepted;  ///< the ballot in which the values were accepted last
};
/// The response to a Prepare or an Accept below the promised ballot.
struct Refused {
  Term ballot;  ///< the ballot that the sender has promised
  Term requested;
};

// ---- values ---------------------------------------------------------------------------------------------

/// Phase 2a: asks an acceptor to accept the attached slots. They need not directly follow the acceptor's last slot.
struct Accept {
  Term ballot;
  Term term;  ///< the term of all attached entries; below `ballot` for values found in phase 1
  LogIndex decided;
};
/// Phase 2b: the sender has durably accepted the slots from `first` to `last`.
struct Accepted {
  Term ballot;
  LogIndex first;
  LogIndex last;
};
/// Announces that every value accepted in `ballot` in the slots up to `decided` is decided. A node that holds other
/// values in those slots must request the decided ones.
struct Decide {
  Term ballot;
  LogIndex decided;
};

// ---- catching up ----------------------------------------------------------------------------------------

/// Asks for the decided values from `first` to `last`.
struct LearnRequest {
  Term ballot;
  LogIndex first;
  LogIndex last;
  /// The term of the value that the sender has accepted at `first`. If that is the decided value, the response is
  /// Confirmed and carries no entries.
  Term term;
  std::uint64_t probe = 0;  ///< if not 0, this repeats an earlier request, and the response is ProbeResponse
};
/// Carries the decided values from `first` to `last`, or a prefix of them, as attached entries. The response to one
/// request may take several messages, and ends at `until`.
struct Learned {
  Term ballot;
  LogIndex first;
  LogIndex last;
  LogIndex until;
};
/// Responds to a LearnRequest without sending entries. It confirms that the values that the requester already holds
/// with `term` in the slots `first` to `last` are the decided ones.
struct Confirmed {
  Term ballot;
  LogIndex first;
  LogIndex last;
  Term term;
};

/// Follows all values that the sender has sent to the receiver. A value that has not arrived by now is lost.
struct ProbeResponse {
  Term ballot;
  std::uint64_t probe = 0;  ///< copied from the Prepare or LearnRequest
};

// ---- heartbeats -----------------------------------------------------------------------------------------

struct Heartbeat {
  Term ballot;
  std::uint64_t round = 0;
  LogIndex decided;
  /// The first slot for this leader's own proposals. Earlier slots were decided or proposed before its election.
  LogIndex own_from;
  LogIndex min_match;
  bool regular = false;        ///< true if sent by the heartbeat timer, false if sent for a read
  std::uint64_t is_probe = 0;  ///< 1: it follows the Accepts in flight, and its response must follow their Accepted
};
struct HeartbeatResponse {
  Term ballot;
  std::uint64_t round = 0;
  LogIndex decided;
  LogIndex durable_decided;  ///< the sender's durable decided index; it will never request slots up to it
  bool regular = false;
  std::uint64_t has_readers = 0;   ///< 1 if clients read or watch the sender's local state (LocalReaders)
  std::uint64_t is_in_repair = 0;  ///< 1 while the sender lacks data that it has lost (Loss)
  std::uint64_t has_room = 0;      ///< 1 if the slots up to `decided` need not count against the leader's window
};
/// Tells the leader that the sender has durably recorded a membership change as decided.
struct DecideAck {
  Term ballot;
  LogIndex durable_decided;
};

// ---- reads, leadership transfer -------------------------------------------------------------------------

struct ReadRequest {
  Term ballot;
  /// Identifies the sender's incarnation, so that it can ignore responses meant for an earlier one (L-03).
  Incarnation incarnation;
  std::uint64_t number = 0;  ///< increases with each read of that incarnation; a response serves all reads up to it
};
struct ReadResponse {
  Term ballot;
  Incarnation incarnation;
  std::uint64_t number = 0;
  LogIndex index;
  bool served = false;  ///< false: the sender cannot serve the read
};
/// The leader transfers leadership: the receiver starts phase 1 at once.
struct CampaignNow {
  Term ballot;
};

using Message = std::variant<PreVoteRequest, PreVoteResponse, Prepare, Promise, PromisedRun, Refused, Accept, Accepted,
                             Decide, LearnRequest, Learned, Confirmed, Heartbeat, HeartbeatResponse, DecideAck,
                             ReadRequest, ReadResponse, CampaignNow, ProbeResponse>;

[[nodiscard]] Buffer encode(const Message& message);

/// Decodes a message as `version` would. Returns nullopt if it is malformed, or has a critical field that this version
/// does not know. Such a field is stored in `unknown`.
[[nodiscard]] std::optional<Message> decode(ByteView bytes, Version version = kNewestVersion,
                                            codec::UnknownField* unknown = nullptr);

}  // namespace quorate::multipaxos
