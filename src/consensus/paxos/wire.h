#pragma once
// The messages of Basic Paxos, one struct each ("Paxos Made Simple", section 2.2), and their encoding.
//
// Layout: a layout byte (1), a type byte (index in the variant + 1), then the fields in order. A number is a varint. A
// ballot is three varints (round, proposer, incarnation). Bytes follow their varint length. A flag is one byte.
// Later versions add fields after these (contract/message_fields.h).
// Invariants: 1. decode reads what encode wrote.
//             2. decode accepts only what encode, of this or a later version, can write, with cells and values within
//                their limits.
//             3. views of a decoded message point into its bytes.
// README.md describes what a receiver does. Pure functions.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/version.h"
#include "codec/added_fields.h"
#include "consensus/paxos/ballot.h"

namespace quorate::paxos {

inline constexpr std::size_t kMaxCellBytes = 4096;          ///< longest name of a cell; a name must not be empty
inline constexpr std::size_t kMaxValueBytes = 1536 * 1024;  ///< largest value; a value may be empty

/// Phase 1a: asks an acceptor to promise `ballot` for this cell.
struct Prepare {
  ByteView cell;
  Ballot ballot;
  std::uint64_t probe = 0;  ///< if not 0, the message is a probe, and asks only for a ProbeResponse
};
/// Phase 1b: the sender will accept nothing below `ballot`.
struct Promise {
  ByteView cell;
  Ballot ballot;
  Ballot accepted;  ///< the highest ballot in which the sender accepted a value; none: it has accepted nothing
  ByteView value;   ///< the value accepted in that ballot
};
/// Phase 2a: asks an acceptor to accept `value` in `ballot`.
struct Accept {
  ByteView cell;
  Ballot ballot;
  ByteView value;
};
/// Phase 2b: the sender has durably accepted the value of `ballot`.
struct Accepted {
  ByteView cell;
  Ballot ballot;
};
/// The response to a Prepare or Accept whose ballot is below the promised one. If `cell` is empty, it is the response
/// to a RecoveryRequest.
struct Refused {
  ByteView cell;
  Ballot ballot;    ///< the refused ballot
  Ballot promised;  ///< the sender's promised ballot; a retry must use a higher one
};
/// Announces that `value` has been chosen for `cell`.
struct Decided {
  ByteView cell;
  ByteView value;
};

/// Phase 1a for all cells at once, from an acceptor that lost its state (P-06).
struct RecoveryRequest {
  Ballot ballot;
  ByteView after;           ///< asks for the cells after this name
  std::uint64_t probe = 0;  ///< as in Prepare
};
/// The accepted value of the sender in one cell.
struct ReportedCell {
  ByteView cell;
  Ballot accepted;
  ByteView value;
  bool decided = false;
};
/// Phase 1b for all cells: the sender will accept nothing below `ballot` in any cell. The message carries the sender's
/// accepted values, sorted by cell name.
struct RecoveryResponse {
  Ballot ballot;
  ByteView after;            ///< the cell name after which this page begins; copied from the RecoveryRequest
  bool conditional = false;  ///< the sender may have lost state itself: the response counts only if all voters respond
  bool last = false;         ///< true in the final response: no later cell has an accepted value
  std::vector<ReportedCell> cells;
};

/// Follows the responses to all requests that arrived before the probe. If one is missing by now, it or its request is
/// lost.
struct ProbeResponse {
  ByteView cell;  ///< empty if the probe was a RecoveryRequest
  std::uint64_t probe = 0;
};

using Message = std::variant<Prepare, Promise, Accept, Accepted, Refused, Decided, RecoveryRequest, RecoveryResponse,
                             ProbeResponse>;

[[nodiscard]] Buffer encode(const Message& message);

/// Decodes a message as `version` would. Returns nullopt if it is malformed, or has a critical field that this version
/// does not know. Such a field is stored in `unknown`.
[[nodiscard]] std::optional<Message> decode(ByteView bytes, Version version = kNewestVersion,
                                            codec::UnknownField* unknown = nullptr);

}  // namespace quorate::paxos
