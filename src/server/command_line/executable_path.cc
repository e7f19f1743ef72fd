#include "server/command_line/executable_path.h"

#include <cstdlib>
#include <filesystem>
#include <system_error>

namespace quorate {

std::string executable_path() {
  if (const char* launcher = std::getenv("QUORATE_PROGRAM"); launcher != nullptr) {
    return launcher;
  }
  std::error_code error;
  return std::filesystem::read_symlink("/proc/self/exe", error).string();
}

}  // namespace quorate
