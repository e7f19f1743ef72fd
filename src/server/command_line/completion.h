#pragma once
// Shell completion. The shell scripts contain no commands or flags: they query the program on each Tab (usage.h), so
// they never go out of date.

#include <span>
#include <string>
#include <string_view>

#include "server/command_line/usage.h"

namespace quorate {

/// Returns the shell completions for the last of `args` (the words after the command name), which may be empty. Each
/// result line is a complete argument, optionally followed by a tab and a description. A single line ":FILE" or ":DIR"
/// requests path completion.
[[nodiscard]] std::string complete_args(const Usage& usage, std::span<const std::string> args);

/// The completion script for `shell`, which is bash, zsh or fish.
[[nodiscard]] std::string_view completion_script(std::string_view shell);

}  // namespace quorate
