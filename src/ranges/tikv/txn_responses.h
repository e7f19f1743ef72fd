#pragma once
// Encodes a range's replies as TxnKV responses (kvrpcpb.proto). Pure functions.
//
// Invariants:
//   1. A request that can commit gets a KeyError only if no attempt of it has committed. After a KeyError, client-go
//      forgets that an earlier attempt had an unknown outcome.
//   2. The error of a Scan or a BatchGet is repeated in a KvPair, because the Rust client looks only there.

#include <string>
#include <string_view>

#include "ranges/mvcc/reply.h"
#include "ranges/tikv/command.h"

namespace quorate::ranges::tikv {

/// Encodes a reply with code `done` or `mismatch`. `can_commit`: the command may be its transaction's commit point.
[[nodiscard]] std::string encode_result(TxnCommand command, const mvcc::Reply& reply, bool can_commit);
/// Encodes an error that the client passes to its caller without retrying.
[[nodiscard]] std::string encode_failure(TxnCommand command, std::string_view text);

}  // namespace quorate::ranges::tikv
