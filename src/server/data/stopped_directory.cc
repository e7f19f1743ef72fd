#include "server/data/stopped_directory.h"

#include <algorithm>
#include <filesystem>
#include <memory>
#include <utility>

#include <sys/stat.h>

#include "consensus/contract/core.h"
#include "env/posix/entropy.h"
#include "env/posix/files.h"
#include "env/posix/loop.h"
#include "env/rocksdb/closed_store.h"
#include "server/data/disk_space.h"
#include "server/data/dry_run_file_system.h"
#include "server/data/rejoin.h"
#include "server/data/unused_directory.h"
#include "wal/log.h"

namespace quorate::server {
namespace {

namespace fs = std::filesystem;

Status read_log(StoppedDirectory& found) {
  const Result<wal::Recovery> recovered = recover_dry_run(found.path);
  QUORATE_TRY(recovered);
  const wal::Recovery& recovery = *recovered;
  if (!recovery.damage_is_repaired) {
    found.log_damage = recovery.damage;
  }
  if (!recovery.groups.empty()) {
    const wal::RecoveredGroup& first = recovery.groups.front();
    found.last_entry = !first.entries.empty() ? first.entries.back().id : std::max(first.discarded, first.lost_end);
  }
  return {};
}

/// Finds quarantined record stores, and files that the directory's owner may be unable to open.
void inspect_files(StoppedDirectory& found) {
  struct stat directory{};
  if (::stat(found.path.c_str(), &directory) != 0) {
    return;
  }
  std::error_code error;
  for (fs::directory_iterator at(found.path, error); !error && at != fs::directory_iterator(); at.increment(error)) {
    const std::string name = at->path().filename();
    struct stat file{};
    if (name.starts_with("engine.damaged-")) {
      found.old_records.push_back(name);
    }
    const bool has_other_owner = ::stat(at->path().c_str(), &file) == 0 && file.st_uid != directory.st_uid;
    if (has_other_owner && (name == "lock" || posix::is_node_data_name(name))) {
      found.foreign_files.push_back(name);
    }
  }
  found.is_quarantined = is_quarantined(found.path).value_or(false) && !is_rejoin_requested(found.path);
  std::ranges::sort(found.old_records);
  std::ranges::sort(found.foreign_files);
}

Status check_is_free(const std::string& path) {
  const Result<std::string> user = posix::DataDirectory::process_using(path);
  QUORATE_TRY(user);
  return user->empty() ? Status()
                       : fail(ErrorCode::busy, "'" + path + "' is in use by process " + *user,
                              "use --endpoints to query the running member instead");
}

}  // namespace

Result<wal::Recovery> recover_dry_run(const std::string& path) {
  Result<std::unique_ptr<posix::EventLoop>> loop = posix::EventLoop::make();
  QUORATE_TRY(loop);
  const Result<std::unique_ptr<posix::PosixFiles>> files = posix::PosixFiles::open(path, **loop);
  QUORATE_TRY(files);
  DryRunFileSystem unchanged(**files);
  posix::SystemEntropy entropy;
  wal::Recovery recovery;
  const wal::LogOptions options{.recovered_kind = static_cast<std::uint8_t>(consensus::EntryKind::configuration)};
  const Result<std::unique_ptr<wal::Log>> log =
      wal::Log::open(unchanged, **loop, **loop, entropy, "log", options, recovery);
  QUORATE_TRY(log);
  return recovery;
}

std::optional<std::vector<GroupId>> groups_in_log(const std::string& path) {
  const Result<wal::Recovery> recovery = recover_dry_run(path);
  if (!recovery || recovery->groups.empty()) {
    return std::nullopt;
  }
  if (recovery->lost_frames && recovery->groups.size() == 1) {
    return std::nullopt;
  }
  std::vector<GroupId> groups;
  for (const wal::RecoveredGroup& group : recovery->groups) {
    if (!group.is_removed) {
      groups.push_back(group.group);
    }
  }
  return groups;
}

Result<StoppedDirectory> inspect_stopped_directory(const std::string& path) {
  QUORATE_TRY(check_is_free(path));
  StoppedDirectory found{.path = path, .space = disk_space_of(path)};
  inspect_files(found);
  Result<std::optional<posix::StoredIdentity>> identity = posix::DataDirectory::look(path);
  if (!identity) {
    if (identity.error().code == ErrorCode::io) {
      return std::unexpected(identity.error());
    }
    found.identity_status = std::unexpected(identity.error());
    return found;
  }
  found.identity = std::move(*identity);
  std::error_code error;
  if (!found.identity) {
    found.is_empty = fs::is_empty(path, error);
    found.identity_status =
        fail(ErrorCode::not_found, fs::exists(path + "/member/snap/db", error) ? "it is an etcd data directory"
                                                                               : "it has no `identity` file");
    return found;
  }
  if (!fs::exists(path + "/log", error)) {
    found.is_empty = !has_run(path) && !fs::is_symlink(path + "/log", error);
    if (found.is_empty) {
      found.log = Status();
    } else {
      found.log =
          fail(ErrorCode::not_found,
               "'" + path + "/log' is missing" +
                   (fs::is_symlink(path + "/log", error) ? ": it is a symbolic link to the --wal-dir directory" : ""));
    }
    return found;
  }
  found.log = read_log(found);
  if (fs::exists(path + "/engine", error)) {
    found.records = env::check_rocksdb_files(path + "/engine");
  }
  QUORATE_TRY(check_is_free(path));  // a node that started in the meantime invalidates the results
  return found;
}

}  // namespace quorate::server
