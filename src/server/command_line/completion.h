#pragma once
// Completion in shells. A shell's script knows no command: at each Tab it asks the program (usage.h). So it is never
// out of date.

#include <span>
#include <string>
#include <string_view>

#include "server/command_line/usage.h"

namespace quorate {

/// `words` follow the command's name; the last one is being typed, and may be empty. Each line of the result has a
/// whole word, perhaps with a tab and its meaning. The single line ":FILE" or ":DIR" asks the shell to offer paths.
[[nodiscard]] std::string complete_args(const Usage& usage, std::span<const std::string> args);

/// `shell`: bash, zsh or fish.
[[nodiscard]] std::string_view completion_script(std::string_view shell);

}  // namespace quorate
