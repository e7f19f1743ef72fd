#pragma once
// Messages and durable state as text, for logs and scenarios. Pure functions; each returns one line without a newline.

#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"

namespace quorate::paxos {

/// Returns "(no message)" for invalid bytes. A ballot is written as round and proposer: 3.n2. If the proposer has
/// restarted, its incarnation follows: 3.n2/2.
[[nodiscard]] std::string describe_message(ByteView message);

/// Formats the hard state, for example "promised nothing in all cells" or "promised 65536.n3 in all cells".
[[nodiscard]] std::string describe_state(ByteView blob);
/// The inverse of describe_state().
[[nodiscard]] std::optional<Buffer> parse_state(std::string_view words);
/// Formats a cell, for example "k: promised 1.n1, accepted x in 1.n1" or "k: decided x".
[[nodiscard]] std::string describe_cell(ByteView cell, ByteView blob);

}  // namespace quorate::paxos
