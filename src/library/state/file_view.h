#pragma once
// The files of an on-disk state machine as of one commit, for snapshots and backups. They are either frozen in its own
// directory, or a copy.
//
// Invariants:
//   1. Each path stays inside the view, and a directory precedes its content.
//   2. Reads run one at a time. None runs after close().
// Thread-safe. The calls block.

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"
#include "env/files.h"
#include "library/state/file_config.h"

namespace quorate::library {

/// True for the path of a file or directory below a state machine's directory. The limits bound the recursion that
/// creates and removes it.
[[nodiscard]] bool stays_inside(std::string_view path);

class FileView {
 public:
  struct Entry {
    std::string path;  ///< relative to the view's root
    bool is_directory = false;
    std::uint64_t bytes = 0;
    /// Fills all of `into`. If it is empty, the file at `path` is read.
    std::function<Status(std::uint64_t offset, std::span<char> into)> read{};
  };

  /// `release` is called by close().
  FileView(std::filesystem::path root, FileConfig config, std::function<void()> release)
      : root_(std::move(root)), config_(std::move(config)), release_(std::move(release)) {}

  // ---- before the view is shared

  /// Adds the entries, and the directories that they are in. An error names a path that is invalid or repeated.
  [[nodiscard]] Status set_entries(std::vector<Entry> entries);
  /// Adds everything below the root.
  [[nodiscard]] Status list_root();

  // ---- afterwards

  [[nodiscard]] const std::vector<Entry>& entries() const { return entries_; }
  [[nodiscard]] std::uint64_t size_bytes() const;
  /// Reads at most `max_bytes` of the file at this `position` in entries().
  [[nodiscard]] Result<std::string> read(std::size_t position, std::uint64_t offset, std::size_t max_bytes);
  /// Waits for a read in progress, and releases the files. Later reads fail with `reason`. Only the first call counts.
  void close(std::string reason);
  /// Never blocks.
  [[nodiscard]] bool is_closed() const { return is_closed_; }

 private:
  [[nodiscard]] Status read_real(std::size_t position, std::uint64_t offset, std::string& into);

  const std::filesystem::path root_;
  const FileConfig config_;
  std::vector<Entry> entries_;

  std::mutex mutex_;  ///< guards the members below, and Entry::read
  std::function<void()> release_;
  std::atomic<bool> is_closed_ = false;
  std::string reason_;
  std::unique_ptr<env::File> file_;  ///< the real file that was read last
  std::size_t file_position_ = 0;
};

}  // namespace quorate::library
