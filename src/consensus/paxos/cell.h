#pragma once
// The acceptor's durable state: the blob of SetCell for one cell, and the blob of SetState for all cells.
//
// Layout of a cell: a layout byte (1), a flags byte (1: decided, 2: has added fields), the promised ballot, the
// accepted ballot, then the value. A ballot is three varints; zeros mean none. With flag 2, a varint size and the added
// fields (codec/added_fields.h) come before the value.
// Layout of the state for all cells: a layout byte (1), the ballot below which nothing is accepted in any cell, then
// added fields.
// The promised ballot and the accepted ballot are stored separately (P-02).

#include <optional>

#include "base/bytes.h"
#include "codec/added_fields.h"
#include "consensus/paxos/ballot.h"

namespace quorate::paxos {

struct AcceptorCell {
  Ballot promised;
  Ballot accepted;       ///< the ballot of `value`; none: nothing was accepted
  Buffer value;          ///< the accepted value; shares memory with the encoded cell
  bool decided = false;  ///< `value` is chosen; the promised and accepted ballots no longer matter

  friend bool operator==(const AcceptorCell&, const AcceptorCell&) = default;
};

[[nodiscard]] Buffer encode(const AcceptorCell& cell);
/// Returns nullopt if the bytes are invalid, or have a critical field that this version does not know. Such a field is
/// stored in `unknown`.
[[nodiscard]] std::optional<AcceptorCell> decode_cell(const Buffer& blob, codec::UnknownField* unknown = nullptr);

[[nodiscard]] Buffer encode_floor(const Ballot& floor);
/// Decodes the ballot that is promised for all cells. Fails like decode_cell(). Empty bytes mean a new replica.
[[nodiscard]] std::optional<Ballot> decode_floor(ByteView blob, codec::UnknownField* unknown = nullptr);

}  // namespace quorate::paxos
