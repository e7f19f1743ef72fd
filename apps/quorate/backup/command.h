#pragma once
// `quorate backup` and `quorate restore`. Both return the exit code.

#include <span>
#include <string>

namespace quorate::backup_cli {

[[nodiscard]] int backup_main(std::span<const std::string> arguments);
[[nodiscard]] int restore_main(std::span<const std::string> arguments);

}  // namespace quorate::backup_cli
