#pragma once
// Reads the log and the records of a stopped member, so that its data can be saved without a quorum.
//
// Invariants:
//   1. Nothing in the directory is changed, and no lock is held.
//   2. The payloads of the log are in memory only a slice at a time.
// Owned by a command, or by a server before its node starts. Blocking.

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "env/posix/data_directory.h"
#include "env/posix/files.h"
#include "env/posix/loop.h"
#include "env/record_store.h"
#include "group/lineage/lineage.h"
#include "group/state_machine/state_machine.h"
#include "server/data/dry_run_file_system.h"
#include "wal/log.h"

namespace quorate::server {

class StoppedMember {
 public:
  /// `path`: a data directory, or the directory that a configuration file names, which contains it as `quorate`.
  [[nodiscard]] Status open(const std::string& path);
  /// Call it again after reading, because a member that has started meanwhile invalidates the results.
  [[nodiscard]] Status check_is_stopped() const;

  [[nodiscard]] const std::string& path() const { return path_; }
  [[nodiscard]] const posix::DataIdentity& identity() const { return stored_.who; }
  [[nodiscard]] const posix::DataOrigin& origin() const { return stored_.origin; }
  /// The member may have confirmed that write.
  [[nodiscard]] bool has_damaged_last_write() const { return recovery_.uncertain_tail; }
  [[nodiscard]] const std::vector<wal::RecoveredGroup>& groups() const { return recovery_.groups; }

  /// Fails if the log is damaged.
  [[nodiscard]] Status check_log(const wal::RecoveredGroup& group) const;
  /// Includes the entries that are not known to be committed, up to the first gap, as --force-new-cluster does.
  [[nodiscard]] group::Lineage lineage_of(const wal::RecoveredGroup& group) const;
  [[nodiscard]] static group::RecordSpace space_of(const wal::RecoveredGroup& group);
  /// Opens the storage engine for each call.
  [[nodiscard]] Result<std::optional<Buffer>> read_record(const Buffer& key) const;
  /// Copies the group's records into its first generation in `target`.
  [[nodiscard]] Status copy_records(const wal::RecoveredGroup& group, env::RecordStore& target) const;
  /// Visits the entries after `applied`, up to the end of lineage_of(). Fails if any is missing or damaged.
  [[nodiscard]] Status read_log(const wal::RecoveredGroup& group, LogIndex applied,
                                const std::function<Status(const wal::LogEntry&)>& visit);

 private:
  [[nodiscard]] Status read_identity();
  [[nodiscard]] Status scan_records(ByteView from, ByteView to,
                                    const std::function<Status(ByteView key, ByteView value)>& visit) const;
  void on_fetched(std::uint64_t, Status fetched);

  std::string path_;
  posix::StoredIdentity stored_;
  std::unique_ptr<posix::EventLoop> loop_;
  std::unique_ptr<posix::PosixFiles> files_;
  std::optional<DryRunFileSystem> unchanged_;
  wal::Recovery recovery_;
  std::unique_ptr<wal::Log> log_;
  Status fetched_;
};

}  // namespace quorate::server
