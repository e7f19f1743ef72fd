#pragma once
// Earlier spellings of commands, which stay as hidden aliases for one version.
//
// Both programs translate their arguments before they parse them, so commands know only their current spelling.

#include <string>
#include <vector>

namespace quorate {

/// Translates the program's arguments if they use an old spelling, and then names the current one on stderr.
[[nodiscard]] std::vector<std::string> in_current_spelling(std::vector<std::string> args);

}  // namespace quorate
