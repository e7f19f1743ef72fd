#pragma once
// Messages and the small durable state as text, for scenarios. Pure functions.

#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"

namespace quorate::multipaxos {

/// One line without line end; "(no message)" if the bytes are none. A ballot is written as round and member: 3.n2.
[[nodiscard]] std::string describe_message(ByteView message);

/// "promised 3.n2 to n2, 4..5 in 3.n2", "promised nothing"
[[nodiscard]] std::string describe_state(ByteView blob);
/// The reverse: "promised 3.n2", or "term 3 vote n2" as in other protocols, so that one scenario can serve several.
[[nodiscard]] std::optional<Buffer> state_of_words(std::string_view words);

}  // namespace quorate::multipaxos
