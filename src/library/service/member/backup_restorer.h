#pragma once
// Restores the empty directory of an initial member from backups. Its groups then start as if from a snapshot at log
// index 1.
//
// The membership group starts the same way, with a table that lists the restored groups. That fixes their initial
// members. Otherwise a member that joined before the application opened a group would become an initial member of that
// group, although it lacks the restored state.
// Deterministic. Owned by the caller, on its loop.

#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "library/service/member_options.h"
#include "library/state/backup.h"
#include "library/state/record_file.h"
#include "wal/log.h"

namespace quorate::library {

class BackupRestorer final : private wal::LogEvents {
 public:
  /// `config` must describe one of the new cluster's initial members. All arguments must outlive this object.
  BackupRestorer(const MemberConfig& config, env::FileSystem& files, env::Loop& loop, env::Clock& clock,
                 env::Entropy& entropy)
      : config_(config), files_(files), loop_(loop), clock_(clock), entropy_(entropy) {}

  /// Blocking: copies the backups. Returns a nonzero number that identifies this set of backups. On success, `done` is
  /// called later, when everything is durable.
  [[nodiscard]] Result<std::uint64_t> begin(const std::map<v1::GroupNumber, v1::Path>& backups, Callback<Status> done,
                                            GroupSource source = restore_group);

 private:
  [[nodiscard]] Status write_member_table();
  void on_flushed(std::uint64_t, Status flushed);
  void on_durable(GroupId group, WriteSeq write_seq) override;
  void on_log_failed(const Error& error) override { done_(std::unexpected(error)); }

  const MemberConfig& config_;
  env::FileSystem& files_;
  env::Loop& loop_;
  env::Clock& clock_;
  env::Entropy& entropy_;
  Callback<Status> done_;
  std::vector<GroupId> groups_;  ///< in the order in which they are written to the log
  std::unique_ptr<RecordFile> records_;
  std::unique_ptr<wal::Log> log_;
};

}  // namespace quorate::library
