#pragma once
// The files of one group on one member.
//
//   group-7/state-G-I    generation G at log index I: the metadata, then the bytes of an in-memory state machine
//   group-7/state-G-I-journal   the later commits of an on-disk state machine (commit_journal.h)
//   group-7/machine-G/   the directory of an on-disk state machine
//   group-7/copy-N/      a copy of that directory, while a snapshot or a backup needs it
//   group-7.T/           the same for timeline T, after a recovery
//
// Invariant: a state file gets its final name only when it is complete and durable.
// The calls block. Any thread, but only one at a time for each file.

#include <atomic>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "env/files.h"
#include "library/state/block_file.h"
#include "library/state/file_config.h"

namespace quorate::library {

struct StateName {
  Generation generation;
  LogIndex index;
};

class GroupFiles {
 public:
  GroupFiles(GroupId group, FileConfig config, env::FileSystem& files);

  [[nodiscard]] const FileConfig& config() const { return config_; }
  /// Call when the node stops: long writes fail from now on, so that they do not delay the shutdown.
  void cancel() { is_cancelled_ = true; }
  [[nodiscard]] const std::atomic<bool>& is_cancelled() const { return is_cancelled_; }

  /// Creates a state file under a temporary name. Each generation may have only one unfinished file at a time.
  [[nodiscard]] Result<std::unique_ptr<BlockWriter>> begin_state(Generation generation);
  /// Makes the file durable and gives it its final name, replacing any existing file of that name.
  [[nodiscard]] Status finish_state(BlockWriter& file, StateName name);
  /// Opens a state file for reading. Fails with ErrorCode::corrupt if it is missing.
  [[nodiscard]] Result<std::unique_ptr<BlockReader>> open_state(StateName name);
  /// Opens the journal of a state file. A new one replaces any existing one, and its name is durable.
  [[nodiscard]] Result<std::unique_ptr<env::File>> open_journal(StateName name, env::OpenMode mode);
  /// The indexes of the state files that can hold the state `name` or a later one, from the highest down.
  [[nodiscard]] Result<std::vector<LogIndex>> bases_from(StateName name);

  [[nodiscard]] std::filesystem::path state_machine_directory(Generation generation) const;
  [[nodiscard]] std::filesystem::path copy_directory(std::uint64_t number) const;

  /// Keeps the files that bases_from() lists.
  [[nodiscard]] Status remove_states_before(StateName name);
  [[nodiscard]] Status remove_states_after(StateName name);
  /// Removes the file of begin_state(), after a failure.
  [[nodiscard]] Status remove_unfinished_state(Generation generation);
  /// Removes the state files and the state machine's directories of the generations from `first` to `last`.
  [[nodiscard]] Status remove_generations(Generation first, Generation last);
  [[nodiscard]] Status remove_copies();
  /// Removes the group's directory.
  [[nodiscard]] Status remove_all();

 private:
  /// The numbers in a name such as "state-3-17".
  using Numbers = std::vector<std::uint64_t>;
  using Filter = std::function<bool(const Numbers&)>;

  [[nodiscard]] std::string path_of(Generation generation, std::string_view ending) const;
  [[nodiscard]] Result<std::vector<std::string>> list();
  [[nodiscard]] Status remove_states(const Filter& is_removed);
  [[nodiscard]] Status remove_directories(std::string_view prefix, const Filter& is_removed) const;

  const FileConfig config_;
  env::FileSystem& files_;
  const std::string directory_;
  std::atomic<bool> has_directory_ = false;
  std::atomic<bool> is_cancelled_ = false;
};

/// Removes the copies and the unfinished states of all groups from a real data directory, which must be locked and
/// unused. It needs no free space, so a start can call it first. Errors are ignored.
void remove_temporary_files(const std::filesystem::path& data_directory);

}  // namespace quorate::library
