#pragma once
// Messages as text, for scenarios. A pure function.

#include <string>

#include "base/bytes.h"

namespace quorate::raft {

/// One line without line end; "(no message)" if the bytes are none.
[[nodiscard]] std::string describe_message(ByteView message);

}  // namespace quorate::raft
