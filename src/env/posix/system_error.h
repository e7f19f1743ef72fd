#pragma once
// Converts operating system errors to Error values that name the operation, its target and the system's message.

#include <string_view>

#include "base/result.h"

namespace quorate::posix {

/// "cannot <what>: <the system's message>" for `number`, an errno value. no_space: disk or quota is full. not_found:
/// the file is missing. already_exists: it exists. io: everything else.
[[nodiscard]] Error system_error(std::string_view what, int number);

}  // namespace quorate::posix
