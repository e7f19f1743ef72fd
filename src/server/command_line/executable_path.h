#pragma once
#include <string>

namespace quorate {

/// The path of this program. Where a launcher started it (packaging/launcher.cc), the launcher's path.
[[nodiscard]] std::string executable_path();

}  // namespace quorate
