#pragma once
// Notices when commands have made an on-disk state machine's files grow since its last commit. A short command can
// write much, and a database may need that space a second time to commit it.
//
// A measurement looks at each file. So it follows only after as many commands as there were files.
// The calls block. Owned by the apply worker.

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <utility>

#include "library/state/real_files.h"

namespace quorate::library {

class GrowthMeter {
 public:
  /// Call it after a start and after each commit. `commands` counts all applied commands. Returns the files' size.
  std::uint64_t restart(std::filesystem::path directory, std::uint64_t commands) {
    directory_ = std::move(directory);
    measure(commands);
    committed_bytes_ = size_.bytes;
    return size_.bytes;
  }

  /// The bytes that the files have gained since restart(), as last measured.
  [[nodiscard]] std::uint64_t growth_bytes(std::uint64_t commands) {
    if (commands > measured_at_ && commands - measured_at_ >= size_.files) {
      measure(commands);
    }
    return size_.bytes - std::min(size_.bytes, committed_bytes_);
  }

 private:
  void measure(std::uint64_t commands) {
    size_ = real_directory_size(directory_);
    measured_at_ = commands;
  }

  std::filesystem::path directory_;
  DirectorySize size_;
  std::uint64_t measured_at_ = 0;
  std::uint64_t committed_bytes_ = 0;
};

}  // namespace quorate::library
