#include "etcd/files/etcd_data_directory.h"

#include <algorithm>
#include <filesystem>
#include <limits>
#include <optional>
#include <set>
#include <tuple>

#include <sys/file.h>

#include "base/text.h"
#include "codec/crc32c.h"
#include "codec/json_value.h"
#include "codec/proto_fields.h"
#include "codec/quoted.h"
#include "env/posix/input/input_file.h"
#include "env/posix/system_error.h"
#include "etcd/files/backup/command_check.h"
#include "etcd/files/backup/etcd_wal.h"
#include "etcd/files/backup/wal_commands.h"
#include "etcd/files/bcrypt.h"
#include "etcd/files/snapshot_file.h"

namespace quorate::etcd {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kStartOnceMore =
    ": restart this etcd member, wait until it is serving, stop it with SIGTERM, and import again";

/// etcd begins a new WAL file after 64 MB. The write that passes this mark may have 512 messages of 1 MiB.
constexpr std::uint64_t kMaxEtcdFileBytes = 1U << 30;

Result<std::string> read_etcd_file(const fs::path& path) {
  return posix::InputFile::read_all(posix::InputFile::open(path), kMaxEtcdFileBytes);
}

/// Parses the first log index that a WAL file may contain from its name: SEQUENCE-INDEX.wal, in hexadecimal.
std::optional<std::uint64_t> first_index(const fs::path& file) {
  const std::string name = file.filename().string();
  constexpr std::size_t kDigits = 16;
  const bool is_wal = name.size() == 2 * kDigits + 5 && name.ends_with(".wal") && name[kDigits] == '-' &&
                      parse_number(name.substr(0, kDigits), 16);
  return is_wal ? parse_number(name.substr(kDigits + 1, kDigits), 16) : std::nullopt;
}

/// Returns the WAL files that may contain entries after index `applied`, in order. If `with_older` is set, the earlier
/// files are included too.
Result<std::vector<fs::path>> log_files(const fs::path& directory, std::uint64_t applied, bool with_older = false) {
  std::vector<fs::path> files;
  std::error_code error;
  for (fs::directory_iterator at(directory, error); !error && at != fs::directory_iterator(); at.increment(error)) {
    if (first_index(at->path())) {
      files.push_back(at->path());
    }
  }
  std::ranges::sort(files);
  if (error && error != std::errc::no_such_file_or_directory) {
    return std::unexpected(posix::system_error("list '" + directory.string() + "'", error.value()));
  }
  if (files.empty()) {
    return fail(ErrorCode::not_found, "there are no etcd WAL files in '" + directory.string() +
                                          "'; if etcd had a --wal-dir, specify it with --etcd-wal-dir");
  }
  const auto later =
      std::ranges::find_if(files, [&](const fs::path& file) { return *first_index(file) > applied + 1; });
  if (later == files.begin()) {
    return fail(ErrorCode::corrupt, "etcd's log in '" + directory.string() + "' begins after entry " +
                                        std::to_string(applied) + ", where its database ends");
  }
  files.erase(files.begin(), with_older ? files.begin() : later - 1);
  return files;
}

Result<backup::EtcdWal> read_log(const fs::path& directory, std::uint64_t applied, bool with_older = false) {
  const Result<std::vector<fs::path>> files = log_files(directory, applied, with_older);
  QUORATE_TRY(files);
  backup::EtcdWal log(applied);
  for (const fs::path& path : *files) {
    const Result<std::string> bytes = read_etcd_file(path);
    QUORATE_TRY(bytes);
    if (const Status added = log.add_file(*bytes, path == files->back()); !added) {
      return std::unexpected(added.error().with_context("'" + path.string() + "'"));
    }
  }
  return log;
}

Result<backup::EtcdWal> scan_whole_log(const fs::path& directory) {
  // Treating all entries as applied makes the reader skip them instead of keeping them in memory.
  constexpr std::uint64_t kAllApplied = std::numeric_limits<std::int64_t>::max();
  return read_log(directory, kAllApplied, /*with_older=*/true);
}

/// Returns the last snapshot that `log` names; empty if it cannot be read.
std::string read_snapshot_file(const fs::path& member, const backup::EtcdWal& log) {
  const auto padded = [](std::uint64_t number) { return std::string(16 - hex(number).size(), '0') + hex(number); };
  const std::string name = padded(log.snapshot_term()) + "-" + padded(log.snapshot_index()) + ".snap";
  return read_etcd_file(member / "snap" / name).value_or("");
}

struct ContentHash final : group::RecordSink {
  Status put(Buffer key, Buffer value) override {
    hash = codec::crc32c(value.view(), codec::crc32c(key.view(), hash));
    return {};
  }
  std::uint32_t hash = 0;
};

/// Returns the member that a raftpb.ConfChange adds. The change's `context` field describes the member in JSON.
std::optional<server::MemberIdentity> added_member(ByteView change) {
  constexpr std::uint32_t kNodeField = 3;
  constexpr std::uint32_t kContextField = 4;
  server::MemberIdentity member;
  std::string context;
  for (codec::FieldReader fields(change); fields.next();) {
    member.id = fields.is_varint(kNodeField) ? NodeId(fields.value()) : member.id;
    context = fields.is_bytes(kContextField) ? std::string(fields.bytes()) : context;
  }
  constexpr std::size_t kMaxContextBytes = 64U << 10;  // the parser needs ten times as much memory
  if (context.size() > kMaxContextBytes) {
    return std::nullopt;
  }
  for (const json::Value url : json::parse(context).value_or(json::Value())["peerURLs"].elements()) {
    std::optional<std::string> text = url.string();
    if (!text) {
      return std::nullopt;
    }
    member.peer_urls.push_back(std::move(*text));
  }
  return member.id.is_none() || member.peer_urls.empty() ? std::nullopt : std::optional(member);
}

Result<server::ClusterIdentity> restored_identity(const backup::EtcdWal& log, const std::string& wal_dir) {
  server::ClusterIdentity identity{
      .cluster = ClusterId(log.cluster_id()), .self = NodeId(log.member_id()), .members = {}};
  for (const backup::EtcdEntry& entry : log.entries()) {
    const std::optional<server::MemberIdentity> member = added_member(entry.data);
    if (!member) {
      return fail(ErrorCode::corrupt, "etcd's log in '" + wal_dir + "': the member in entry " +
                                          std::to_string(entry.index) + " is not readable");
    }
    const Result<std::vector<server::Url>> urls = server::parse_urls("initial-cluster", join(member->peer_urls, ","));
    const auto is_visible = [](char c) { return c > ' ' && c <= '~'; };
    if (!urls || std::ranges::any_of(*urls, &server::Url::is_unix) ||
        !std::ranges::all_of(join(member->peer_urls, ","), is_visible)) {
      return fail(ErrorCode::invalid,
                  "etcd's log in '" + wal_dir + "' has the peer URL " + codec::quoted(join(member->peer_urls, ",")),
                  "restore again with http://HOST:PORT or https://HOST:PORT");
    }
    identity.members.push_back(*member);
  }
  std::ranges::sort(identity.members, {}, &server::MemberIdentity::id);
  if (identity.cluster.is_none() ||
      std::ranges::count(identity.members, identity.self, &server::MemberIdentity::id) != 1) {
    return fail(ErrorCode::corrupt, "etcd's log in '" + wal_dir + "' does not identify its member");
  }
  return identity;
}

}  // namespace

Result<posix::Descriptor> lock_etcd_database(const std::string& database) {
  Result<posix::InputFile> opened = posix::InputFile::open(database);
  QUORATE_TRY(opened);
  posix::Descriptor file = std::move(*opened).release();
  if (::flock(file.get(), LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
    return fail(ErrorCode::invalid, "etcd is still running on '" + database + "'", "stop it first");
  }
  return file;
}

Result<EtcdRestore> read_etcd_restore(const std::string& member, const std::string& wal_dir) {
  const std::string database = member + "/snap/db";
  QUORATE_TRY(lock_etcd_database(database));
  const auto has_run = [&member] { return fail(ErrorCode::foreign, "etcd has run on '" + member + "'"); };
  const Result<std::vector<fs::path>> files = log_files(wal_dir, 0);
  // A restore creates only the first WAL file, so any later file shows that etcd has run.
  if (files ? files->size() > 1 : files.error().code == ErrorCode::corrupt) {
    return has_run();
  }
  const Result<backup::EtcdWal> log = read_log(wal_dir, 0);
  QUORATE_TRY(log);
  if (!log->is_only_restored()) {
    return has_run();
  }
  Result<server::ClusterIdentity> identity = restored_identity(*log, wal_dir);
  QUORATE_TRY(identity);
  Result<SnapshotFile> file = SnapshotFile::open(database);
  QUORATE_TRY(file);
  ContentHash content;
  const Result<backup::ImportStats> stats =
      file->import(backup::Importer({GroupId(1), group::kFirstGeneration}, LogIndex(1), &content));
  QUORATE_TRY(stats);
  if (stats->applied > log->last_index()) {
    return fail(ErrorCode::not_found, "the log in '" + wal_dir + "' does not belong to '" + database + "'");
  }
  return EtcdRestore{database, std::move(*identity), content.hash};
}

Result<EtcdDirectory> read_etcd_directory(const std::string& path, const std::string& wal_dir) {
  const fs::path member = fs::path(path) / "member";
  EtcdDirectory directory{.path = path, .database = (member / "snap" / "db").string()};
  std::error_code error;
  if (!fs::exists(directory.database, error)) {
    return fail(ErrorCode::invalid,
                "'" + path + "' is not the data directory of an etcd member: it has no member/snap/db");
  }
  QUORATE_TRY(lock_etcd_database(directory.database));
  const Result<SnapshotStatus> status = read_snapshot_status(directory.database, false);
  QUORATE_TRY(status);
  const fs::path wal = wal_dir.empty() ? member / "wal" : fs::path(wal_dir);
  const Result<backup::EtcdWal> log = read_log(wal, status->stats.applied);
  QUORATE_TRY(log);
  backup::EtcdCommands commands(status->stats.alarms, hash_logged_password);
  for (const backup::EtcdEntry& entry : log->entries()) {
    Result<std::optional<Buffer>> command = commands.convert(entry);
    if (!command) {
      const bool has_remedy = command.error().code == ErrorCode::invalid;
      return fail(command.error().code,
                  "'" + path + "': " + command.error().text + std::string(has_remedy ? kStartOnceMore : ""));
    }
    if (!*command) {
      continue;
    }
    if (const Status checked = backup::check_command((*command)->view()); !checked) {
      return std::unexpected(
          checked.error().with_context("'" + wal.string() + "': entry " + std::to_string(entry.index)));
    }
    directory.commands_to_replay.push_back(std::move(**command));
  }
  directory.cluster = ClusterId(log->cluster_id());
  directory.member = NodeId(log->member_id());
  directory.last_index = log->last_index();
  directory.is_corrupt = commands.is_corrupt();
  const Result<backup::EtcdWal> whole = scan_whole_log(wal);
  const backup::EtcdWal& readable = whole ? *whole : *log;  // the import needs no entry of a damaged old file
  directory.last_term = readable.last_term();               // `log` may consist of a new file that has no entry yet
  const std::string snapshot = read_snapshot_file(member, readable);
  directory.has_v2_keys = readable.has_v2_keys(snapshot);
  if (whole) {
    directory.voters = whole->members(snapshot).value_or(backup::EtcdMembers{}).voters;
  }
  return directory;
}

/// Reads the members from the WAL. The database's `members` bucket cannot be used, because etcd 3.4 leaves the old
/// cluster's members in it after a restore.
Result<EtcdMembership> read_etcd_membership(const std::string& member, const std::string& wal_dir) {
  const Result<backup::EtcdWal> log = scan_whole_log(wal_dir);
  QUORATE_TRY(log);
  const backup::EtcdMembers alone{.voters = {log->member_id()}, .learners = {}};
  return EtcdMembership{.cluster = ClusterId(log->cluster_id()),
                        .self = NodeId(log->member_id()),
                        .is_alone = log->members(read_snapshot_file(member, *log)) == alone,
                        .began_with_restore = log->began_with_restore()};
}

const EtcdDirectory& most_up_to_date(const std::vector<EtcdDirectory>& directories) {
  return *std::ranges::max_element(
      directories, {}, [](const EtcdDirectory& each) { return std::tuple(each.last_term, each.last_index); });
}

Status check_same_cluster(const std::vector<EtcdDirectory>& directories) {
  const EtcdDirectory& first = directories.front();
  for (const EtcdDirectory& other : directories) {
    if (other.cluster != first.cluster) {
      return fail(ErrorCode::foreign, "'" + first.path + "' belongs to cluster " + hex(first.cluster.value()) +
                                          ", but '" + other.path + "' to cluster " + hex(other.cluster.value()));
    }
  }
  return {};
}

Status check_majority(const std::vector<EtcdDirectory>& directories) {
  const EtcdDirectory& newest = most_up_to_date(directories);
  if (newest.voters.empty()) {
    return fail(ErrorCode::invalid, "an old WAL file or the snapshot file of '" + newest.path +
                                        "' is damaged or missing, so etcd's members are unknown, and these directories "
                                        "may lack acknowledged writes");
  }
  std::set<std::uint64_t> missing = newest.voters;
  for (const EtcdDirectory& directory : directories) {
    missing.erase(directory.member.value());
  }
  const std::size_t present = newest.voters.size() - missing.size();
  if (present > missing.size()) {
    return {};
  }
  return fail(ErrorCode::invalid, "these are the directories of only " + std::to_string(present) + " of etcd's " +
                                      std::to_string(newest.voters.size()) +
                                      " voters, so they may lack acknowledged writes. Missing members: " +
                                      join(missing, ", ", [](std::uint64_t id) { return hex(id); }));
}

}  // namespace quorate::etcd
