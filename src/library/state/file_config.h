#pragma once
// Where and how the groups of a member write their files.

#include <cstddef>
#include <filesystem>

namespace quorate::library {

struct FileConfig {
  /// The parent of the directories of on-disk state machines. It is on the real file system even in the simulator,
  /// whereas the library's own files go through env::FileSystem. On a real node, both kinds of files are in the data
  /// directory.
  std::filesystem::path state_machine_root{};
  bool syncs_real_files = true;         ///< false only in the simulator, where real files lose nothing
  std::size_t block_bytes = 64U << 10;  ///< size of a checksummed block and of a snapshot record; at most 1 MiB
};

}  // namespace quorate::library
