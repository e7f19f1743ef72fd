#pragma once
// A saved state as a sequence of records, for another member or for a backup.
//
//   key "s"          a chunk of the state file's stream; these come first
//   key "d" + path   a directory of an on-disk state machine; the first has the empty path
//   key "f" + path   a chunk of one of its files; the chunks of a file are consecutive
//
// Invariants:
//   1. The reader checks the state file's checksums, so a damaged file is not copied to other members or backups.
//   2. The writer creates files only inside the generation that it is writing, even if a record has a malicious path.
// The calls block. One thread at a time.

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "env/record_store.h"
#include "library/state/file_view.h"
#include "library/state/group_files.h"

namespace quorate::library {

/// Describes a saved state of the user's state machine. Immutable, so threads may share it.
struct SavedState {
  StateName name;
  std::uint64_t command_index = 0;  ///< the number of applied commands (Metadata::index)
  std::uint64_t size_bytes = 0;     ///< of the state file, or of an on-disk state machine's directory
  bool is_on_disk = false;
  /// The next two fields are set only for an on-disk state machine, and only if its files were requested. `metadata` is
  /// what a state file would contain.
  Result<std::shared_ptr<FileView>> view{};
  std::string metadata{};
};

class SnapshotReader {
 public:
  /// For an on-disk state machine, `state->view` must be set.
  SnapshotReader(GroupFiles& files, std::shared_ptr<const SavedState> state)
      : files_(files), state_(std::move(state)) {}

  /// Opens the files, unless they are open. After that, reading still works if the state file is deleted.
  [[nodiscard]] Status open();
  /// About the disk space that the records need. Call it after open().
  [[nodiscard]] std::uint64_t size_bytes() const;
  /// The next records, about `max_bytes` of them. The last page may be empty.
  [[nodiscard]] Result<env::RecordPage> read_page(std::size_t max_bytes);

 private:
  /// Appends at most one record. False at the end.
  [[nodiscard]] Result<bool> read_record(env::RecordPage& page);
  [[nodiscard]] Status read_from_view(env::RecordPage& page);

  GroupFiles& files_;
  const std::shared_ptr<const SavedState> state_;
  std::unique_ptr<BlockReader> state_file_;  ///< null for an on-disk state machine
  std::size_t metadata_offset_ = 0;
  bool has_read_root_ = false;
  std::size_t position_ = 0;  ///< in FileView::entries()
  std::uint64_t offset_ = 0;
};

class SnapshotWriter {
 public:
  SnapshotWriter(GroupFiles& files, Generation generation) : files_(files), generation_(generation) {}

  /// Writes one record. The first call removes any files of this generation that a crash has left behind.
  [[nodiscard]] Status write(ByteView key, ByteView value);
  [[nodiscard]] Status write(const env::RecordPage& page);
  /// Makes everything durable, as the state at `index`.
  [[nodiscard]] Status finish(LogIndex index);
  [[nodiscard]] bool is_on_disk() const { return !directories_.empty(); }

 private:
  [[nodiscard]] Status write_to_directory(ByteView key, ByteView value);
  [[nodiscard]] Status close_file();

  GroupFiles& files_;
  const Generation generation_;
  std::unique_ptr<BlockWriter> state_file_;
  std::vector<std::filesystem::path> directories_;
  std::string file_key_;
  std::optional<FileAppender> file_;
};

}  // namespace quorate::library
