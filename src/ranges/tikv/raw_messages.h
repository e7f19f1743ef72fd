#pragma once
// Converts between RawKV messages (kvrpcpb.proto) and a range's requests and replies. Pure functions.

#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "ranges/tikv/command.h"

namespace quorate::ranges::tikv {

/// Decodes a RawKV request. The decoded keys and values share the memory block of `message`. An error's text is meant
/// for the client.
[[nodiscard]] Result<DecodedCommand> decode_command(RawCommand command, const Buffer& message);

/// The response to a command whose reply code is `done` or `mismatch`.
[[nodiscard]] std::string encode_result(RawCommand command, const Reply& reply);
/// Encodes an error that the client passes to its caller without retrying. Returns nullopt if the command's response
/// has no error field.
[[nodiscard]] std::optional<std::string> encode_failure(RawCommand command, std::string_view text);

}  // namespace quorate::ranges::tikv
