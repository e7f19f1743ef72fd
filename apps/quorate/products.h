#pragma once
// Assembles the server. This is the only place that lists its products.

#include <span>
#include <string>
#include <string_view>

namespace quorate {

/// The commit that this program was built from, or "unknown". The build defines it (cmake/quorate_commit.cmake).
[[nodiscard]] const char* source_commit();

/// Runs `quorate serve`. The default --data-dir is the member's name plus `data_suffix`.
[[nodiscard]] int serve_command(std::span<const std::string> arguments, std::string_view data_suffix);

/// If `word` looks like a configuration file path, returns the command that starts a member with it; otherwise empty.
[[nodiscard]] std::string serve_command_for_file(const std::string& word);

}  // namespace quorate
