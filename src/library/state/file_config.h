#pragma once
// Where and how the groups of a member write their files.

#include <cstddef>
#include <filesystem>

namespace quorate::library {

struct FileConfig {
  /// The directories of on-disk state machines are below this real directory, also in the simulator. The library's own
  /// files go through env::FileSystem. On a real node both are the data directory.
  std::filesystem::path state_machine_root{};
  bool syncs_real_files = true;         ///< false only in the simulator, where real files lose nothing
  std::size_t block_bytes = 64U << 10;  ///< size of a checksummed block and of a snapshot record; at most 1 MiB
};

}  // namespace quorate::library
