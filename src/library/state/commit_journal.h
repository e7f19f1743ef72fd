#pragma once
// The metadata of an on-disk state machine's commits. Now and then a commit writes a whole state file. Each of the
// others appends a record to that file's journal, with only the sessions that have changed.
//
// Invariants:
//   1. A commit's metadata is durable when write() returns.
//   2. Only the process that has written a state file appends to its journal. So a torn record is always the last.
//   3. A journal is not much larger than its state file, or than a few blocks.
//   4. No state file has an index between a journal's first and last. So after a start, the caller of find_commit()
//   must
//      remove the state files after that commit, which a crash has kept from being committed.
// Format: docs/internals/formats/library.md. The calls block. Owned by the apply worker.

#include <cstdint>
#include <optional>

#include "library/state/group_files.h"
#include "library/state/metadata.h"

namespace quorate::library {

struct Commit {
  LogIndex index;  ///< the last log entry that it includes
  Metadata metadata;
};

/// Finds the last commit at or after the manifest's `from` whose Metadata::index is `command_index`. Returns nullopt if
/// the files are intact, and have no such commit. Fails with ErrorCode::corrupt if it may have been in a damaged file.
[[nodiscard]] Result<std::optional<Commit>> find_commit(GroupFiles& files, StateName from, std::uint64_t command_index);

/// Verifies all files that find_commit() would read.
[[nodiscard]] Status check_commits(GroupFiles& files, StateName from);

class CommitJournal {
 public:
  explicit CommitJournal(GroupFiles& files) : files_(files) {}

  /// Stores `metadata` as the commit `name`.
  [[nodiscard]] Status write(StateName name, const Metadata& metadata);
  /// Call it when the metadata was loaded or replaced. The next write() then writes all of it.
  void reset() { base_.reset(); }

 private:
  [[nodiscard]] Status write_state_file(StateName name, const Metadata& metadata);
  [[nodiscard]] Status append(LogIndex index, const Metadata& metadata);

  GroupFiles& files_;
  std::optional<StateName> base_;  ///< the state file whose journal is being written
  LogIndex last_;
  std::uint64_t base_bytes_ = 0;
  std::uint64_t journal_bytes_ = 0;
};

}  // namespace quorate::library
