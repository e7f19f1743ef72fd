#include "library/runtime/data_directory.h"

#include <cstdint>
#include <filesystem>
#include <memory>
#include <string>
#include <system_error>
#include <tuple>
#include <utility>
#include <vector>

#include "base/text.h"
#include "env/posix/entropy.h"
#include "env/posix/files.h"
#include "library/service/member/backup_restorer.h"
#include "library/service/member_options.h"
#include "library/state/group_files.h"
#include "library/state/real_files.h"
#include "migration/old_directory.h"

namespace quorate::library {
namespace {

using posix::DataDirectory;
using posix::DataOrigin;

/// A placeholder that the identity file holds in place of the protocol name until a restore is complete.
constexpr std::string_view kRestoring = "restoring";

std::unexpected<Error> foreign_directory(const v1::Options& options, const std::string& reason) {
  return fail(ErrorCode::foreign, "Options::directory '" + options.directory.string() + "' " + reason);
}

Result<DataDirectory> open_as(const v1::Options& options, const cluster::ClusterIdentity& identity,
                              std::string_view protocol, std::uint64_t restored) {
  std::error_code ignored;  // on failure, DataDirectory::open() reports the error
  std::filesystem::create_directories(options.directory.parent_path(), ignored);
  DataOrigin origin{.kind = identity.bootstrapped ? DataOrigin::Kind::bootstrapped : DataOrigin::Kind::joined};
  for (const consensus::MemberUrls& member : identity.member_urls()) {
    origin.members.push_back({member.node, member.urls});
  }
  const auto free_space = [&options] {
    std::ignore = remove_real(options.directory / kTemporaryCopy);
    remove_temporary_files(options.directory);
  };
  return DataDirectory::open(
      options.directory, {identity.cluster, identity.self, std::string(protocol), restored}, origin,
      /*is_unused=*/[restored] { return restored != 0; }, {}, free_space);
}

/// The entries of the directory, except lost+found.
std::vector<v1::Path> content_of(const v1::Path& directory) {
  std::vector<v1::Path> paths = list_real_directory(directory);
  std::erase_if(paths, [](const v1::Path& path) { return path.filename() == "lost+found"; });
  return paths;
}

struct AwaitedRestore {
  void on_done(std::uint64_t, Status result) { status = std::move(result); }
  std::optional<Status> status;
};

Result<std::uint64_t> copy_backups(const MemberConfig& config, const std::map<v1::GroupNumber, v1::Path>& backups,
                                   GroupSource source) {
  const Result<std::unique_ptr<posix::EventLoop>> loop = posix::EventLoop::make();
  QUORATE_TRY(loop);
  const auto files = posix::PosixFiles::open(config.group.files.state_machine_root, **loop);
  QUORATE_TRY(files);
  posix::SystemEntropy entropy;
  AwaitedRestore awaited;
  BackupRestorer restorer(config, **files, **loop, **loop, entropy);
  Result<std::uint64_t> restored =
      restorer.begin(backups, Callback<Status>::to<&AwaitedRestore::on_done>(&awaited), source);
  QUORATE_TRY(restored);
  while (!awaited.status) {
    (*loop)->run_once(Duration::max());
  }
  QUORATE_TRY(*awaited.status);
  return restored;
}

}  // namespace

Result<std::optional<cluster::ClusterIdentity>> stored_identity(const v1::Options& options) {
  const Result<std::optional<posix::StoredIdentity>> stored = DataDirectory::look(options.directory);
  QUORATE_TRY(stored);
  if (!*stored) {
    return std::nullopt;
  }
  const posix::DataIdentity& who = (*stored)->who;
  const DataOrigin& origin = (*stored)->origin;
  cluster::ClusterIdentity identity{
      .cluster = who.cluster, .self = who.member, .bootstrapped = origin.kind == DataOrigin::Kind::bootstrapped};
  for (const DataOrigin::Member& member : origin.members) {
    identity.members.push_back({member.node, member_at(member.urls).name, copies_of(split_items(member.urls))});
  }
  const cluster::MemberIdentity* const own = identity.find(identity.self);
  if (own == nullptr || own->name.empty()) {
    return foreign_directory(options, "belongs to a server, and not to a program with the library");
  }
  if (own->name != options.name) {
    return foreign_directory(options, "belongs to '" + own->name + "', and Options::name is '" + options.name + "'");
  }
  if (who.protocol == kRestoring) {
    return foreign_directory(options, "has an unfinished restore; empty it, and call Node::restore again");
  }
  if (const std::string wanted(cores_of(options).protocol); who.protocol != wanted) {
    return foreign_directory(options, "has the protocol " + who.protocol + ", and Options::protocol is " + wanted);
  }
  return identity;
}

Result<DataDirectory> open_directory(const v1::Options& options, const cluster::ClusterIdentity& identity) {
  QUORATE_TRY(migration::migrate(options.directory));
  return open_as(options, identity, cores_of(options).protocol, 0);
}

Status make_temporary_copy(const v1::Path& directory) {
  const std::vector<v1::Path> paths = content_of(directory);
  const v1::Path copy = directory / kTemporaryCopy;
  std::error_code error;
  std::filesystem::create_directory(copy, directory, error);
  for (auto path = paths.begin(); path != paths.end() && !error; ++path) {
    // This follows symbolic links, so the copy shares no file with the original.
    std::filesystem::copy(*path, copy / path->filename(), std::filesystem::copy_options::recursive, error);
  }
  return error ? fail(ErrorCode::io, "cannot copy Options::directory to '" + copy.string() + "': " + error.message())
               : Status();
}

Status restore_directory(const v1::Options& options, const std::map<v1::GroupNumber, v1::Path>& backups,
                         GroupSource source) {
  if (options.join || backups.empty()) {
    return fail(ErrorCode::invalid,
                "a restore creates a new cluster: it needs a backup, and Options::join must be false");
  }
  if (!content_of(options.directory).empty()) {
    return foreign_directory(options, "is not empty; a restore creates a new cluster");
  }
  const cluster::ClusterIdentity identity = initial_member_identity(options);
  std::uint64_t restored = 0;
  {
    const Result<DataDirectory> locked = open_as(options, identity, kRestoring, 0);
    QUORATE_TRY(locked);
    const Result<std::uint64_t> copied = copy_backups(member_config(options, identity, {}), backups, source);
    if (!copied) {
      std::error_code ignored;
      for (const v1::Path& path : content_of(options.directory)) {
        std::filesystem::remove_all(path, ignored);
      }
      return std::unexpected(copied.error());
    }
    restored = *copied;
  }
  QUORATE_TRY(open_as(options, identity, cores_of(options).protocol, restored));  // overwrites the kRestoring identity
  return {};
}

}  // namespace quorate::library
