#pragma once
// Decodes TxnKV requests (kvrpcpb.proto) into range operations. The operations carry unencoded user keys.
// Pure functions.
//
// Invariant: a field that changes the meaning of a request is honoured, or the request is refused. Hints are ignored.

#include "base/result.h"
#include "ranges/tikv/command.h"

namespace quorate::ranges::tikv {

/// Describes which kind of client sent the request, because client libraries interpret the same response differently.
struct Caller {
  bool is_client_go = true;
};

/// Decodes a TxnKV request. The decoded keys and values share the memory block of `message`. An error's text is meant
/// for the client.
[[nodiscard]] Result<DecodedCommand> decode_command(TxnCommand command, const Buffer& message, Caller caller);

}  // namespace quorate::ranges::tikv
