#pragma once
#include <string>

namespace quorate {

/// The path of this executable, or of the launcher (packaging/launcher.cc) that started it.
[[nodiscard]] std::string executable_path();

}  // namespace quorate
