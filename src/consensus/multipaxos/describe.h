#pragma once
// Messages and the hard state as text, for scenarios. Pure functions.

#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"

namespace quorate::multipaxos {

/// Describes a message in one line, without a newline. Returns "(no message)" for invalid bytes. A ballot is written as
/// round and member: 3.n2.
[[nodiscard]] std::string describe_message(ByteView message);

/// Formats the hard state, for example "promised 3.n2 to n2, 4..5 in 3.n2" or "promised nothing".
[[nodiscard]] std::string describe_state(ByteView blob);
/// The inverse of describe_state(). Accepts "promised 3.n2", and also "term 3 vote n2", so that several protocols can
/// share a scenario.
[[nodiscard]] std::optional<Buffer> parse_state(std::string_view words);

}  // namespace quorate::multipaxos
