#pragma once
// The acceptor's durable state other than the slots' values; written with SetState. It holds the promised ballot and,
// in separate fields, the ballots in which slots were accepted, called votes (P-02).
//
// Layout: a layout byte (1), then varints: promised, proposer, the number of votes, and for each vote its first slot,
// last slot and ballot. The votes are sorted by slot. Added fields follow (codec/added_fields.h).
// The state is durable before any message that reveals it is sent.
//
// The cell kDecidedCell (a varint, then added fields) stores the index up to which the slots are known to be decided.
// No message waits for that write, because a replica can learn the index again.

#include <optional>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "codec/added_fields.h"
#include "consensus/multipaxos/term_runs.h"

namespace quorate::multipaxos {

struct AcceptorState {
  Term promised;
  NodeId proposer;  ///< the promise was made to this node; none: the ballot is known, but not promised to anyone
  /// Slots re-accepted in a higher ballot than the one stored in their log entry, each with the higher ballot.
  std::vector<TermRuns::Run> votes;
  friend bool operator==(const AcceptorState&, const AcceptorState&) = default;
};

[[nodiscard]] Buffer encode(const AcceptorState& state);
/// Decodes the state. Returns nullopt if the bytes are invalid, or have a critical field that this version does not
/// know. Such a field is reported in `unknown`. Empty bytes give the state of a new replica.
[[nodiscard]] std::optional<AcceptorState> decode_acceptor_state(ByteView bytes,
                                                                 codec::UnknownField* unknown = nullptr);

inline constexpr std::string_view kDecidedCell = "decided";
[[nodiscard]] Buffer encode_decided(LogIndex decided);
[[nodiscard]] std::optional<LogIndex> decode_decided(ByteView bytes, codec::UnknownField* unknown = nullptr);

}  // namespace quorate::multipaxos
