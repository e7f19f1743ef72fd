#pragma once
// Converts operating system errors to Error values that name the operation, its target and the system's message.

#include <string_view>

#include "base/result.h"

namespace quorate::posix {

/// Converts the errno value `number` to an Error with the text "cannot <what>: <system message>". The code is no_space
/// if the disk or a quota is full, not_found if the file is missing, already_exists if it exists, and io otherwise.
[[nodiscard]] Error system_error(std::string_view what, int number);

/// Like system_error(), for a failed read of the open file `path`. The code is corrupt if a block is unreadable.
[[nodiscard]] Error read_error(std::string_view path, int number);

}  // namespace quorate::posix
