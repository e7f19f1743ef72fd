#pragma once
// Messages as text, for scenarios. A pure function.

#include <string>

#include "base/bytes.h"

namespace quorate::zab {

/// Describes a message in one line, without a newline. Returns "(no message)" for invalid bytes.
[[nodiscard]] std::string describe_message(ByteView message);

}  // namespace quorate::zab
