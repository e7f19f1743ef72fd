#pragma once
// Encodes a range's replies as TxnKV responses (kvrpcpb.proto). Pure functions.
//
// Invariants:
//   1. A request that can commit gets a KeyError only if no attempt of it has committed. After a KeyError, client-go
//      forgets that an earlier attempt had an unknown outcome.
//   2. The error of a Scan or a BatchGet is repeated in a KvPair, because the Rust client looks only there.
//   3. CheckSecondaryLocks never gets a KeyError. client-go ignores it, and would roll the transaction back.

#include <optional>
#include <string>
#include <string_view>

#include "ranges/mvcc/reply.h"
#include "ranges/tikv/command.h"

namespace quorate::ranges::tikv {

/// Encodes a reply with code `done` or `mismatch`.
[[nodiscard]] std::string encode_result(TxnCommand command, const mvcc::Reply& reply, ResponseOptions options);
/// Encodes an error that the client passes to its caller without retrying. Returns nullopt if the command's response
/// has no field for it.
[[nodiscard]] std::optional<std::string> encode_failure(TxnCommand command, std::string_view text);

}  // namespace quorate::ranges::tikv
