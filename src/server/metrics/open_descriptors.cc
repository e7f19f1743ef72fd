#include "server/metrics/open_descriptors.h"

#include <filesystem>
#include <iterator>

#include <sys/stat.h>

namespace quorate::server {

std::uint64_t count_open_descriptors() {
  constexpr const char* kFolder = "/proc/self/fd";
  struct stat folder{};
  if (::stat(kFolder, &folder) == 0 && folder.st_size > 0) {
    return static_cast<std::uint64_t>(folder.st_size);
  }
  std::error_code ignored;
  return static_cast<std::uint64_t>(std::distance(std::filesystem::directory_iterator(kFolder, ignored), {}));
}

}  // namespace quorate::server
