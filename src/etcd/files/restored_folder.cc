#include "etcd/files/restored_folder.h"

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <optional>
#include <string_view>
#include <system_error>
#include <vector>

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include "base/text.h"
#include "consensus/protocols/protocols.h"
#include "env/posix/data_directory.h"
#include "env/posix/system_error.h"
#include "etcd/files/directory.h"
#include "etcd/files/restore.h"
#include "server/data/log_location.h"
#include "server/data/stopped_directory.h"
#include "server/members/kept_identity.h"

namespace quorate::server {
namespace {

namespace fs = std::filesystem;

// The new member waits in a folder whose name tells the next step.
constexpr const char* kUnfinishedFolder = "restore.built.restoring";  // see create_member()
constexpr const char* kBuiltFolder = "restore.built";                 // the old data is being set aside
constexpr const char* kMovingFolder = "restore.moving";               // the new data is being moved to its place
constexpr const char* kNewLogFolder = "restore.log";                  // in --wal-dir
constexpr std::string_view kAsidePrefix = "before-restore-";

bool is_there(const fs::path& path) {
  std::error_code error;
  return fs::exists(fs::symlink_status(path, error));
}

bool is_etcd_log_name(std::string_view name) { return name.ends_with(".wal") || name.ends_with(".tmp"); }

/// The data directory may also hold certificates, snapshots and other files of the operator.
bool is_node_data_name(std::string_view name) {
  return name == "log" || name == "log.new" || name.starts_with("identity") || name.starts_with("met_lives") ||
         name.starts_with("engine");
}

/// The sorted names in a folder, without those that a restore leaves in place. None if there is no such folder.
Result<std::vector<std::string>> movable_names(const fs::path& folder) {
  std::vector<std::string> names;
  std::error_code error;
  for (fs::directory_iterator at(folder, error); !error && at != fs::directory_iterator(); at.increment(error)) {
    std::string name = at->path().filename();
    if (name != "lost+found" && name != kNewLogFolder && !name.starts_with(kAsidePrefix)) {
      names.push_back(std::move(name));
    }
  }
  if (error && is_there(folder)) {
    return std::unexpected(env_posix::system_error("list '" + folder.string() + "'", error.value()));
  }
  std::ranges::sort(names);
  return names;
}

Status make_folder_durably(const fs::path& folder) {
  if (::mkdir(folder.c_str(), 0700) != 0 && errno != EEXIST) {
    return std::unexpected(env_posix::system_error("make directory '" + folder.string() + "'", errno));
  }
  return sync_directory(folder / "..");
}

Status rename_durably(const fs::path& from, const fs::path& to) {
  if (::rename(from.c_str(), to.c_str()) != 0) {
    return std::unexpected(env_posix::system_error("rename '" + from.string() + "' to '" + to.string() + "'", errno));
  }
  QUORATE_TRY(sync_directory(to.parent_path()));
  return sync_directory(from.parent_path());
}

/// Moves the entries with `names` from one folder to another, in this order.
Status move_entries(const fs::path& from, const std::vector<std::string>& names, const fs::path& to) {
  for (const std::string& name : names) {
    QUORATE_TRY(make_folder_durably(to));
    QUORATE_TRY(rename_durably(from / name, to / name));
  }
  return {};
}

/// If an old `member` folder still exists, `mv` and `cp` put the restored folder inside it.
fs::path restored_member_of(const fs::path& data) {
  const fs::path member = data / "member";
  return is_there(member / "member") && !is_there(member / "snap") ? member / "member" : member;
}

class RestoredFolder {
 public:
  RestoredFolder(const MemberOptions& options, const OtherServices& others, EventLog& log)
      : options_(options), others_(others), log_(log), data_(options.data_dir) {
    // As at any start, a log on a separate disk stays there even if --wal-dir is not given.
    std::error_code error;
    wal_ = options.wal_dir;
    if (wal_.empty() && fs::is_symlink(data_ / "log", error)) {
      wal_ = fs::canonical(data_ / "log", error);
    }
  }

  Status take_over() {
    if (!has_restored_folder(data_)) {
      discard(kUnfinishedFolder);
      return check_nothing_waits();
    }
    QUORATE_TRY(lock());
    // While etcd's database is still in place, the member is built again. The operator may have replaced the database
    // since an interrupted start.
    if (is_there(restored_member_of(data_) / "snap")) {
      QUORATE_TRY(build());
    }
    if (is_there(data_ / kBuiltFolder)) {
      QUORATE_TRY(set_old_data_aside());
    }
    return move_in();
  }

 private:
  /// The entries of `member`, but not the folder of --wal-dir.
  [[nodiscard]] Result<std::vector<std::string>> names_in_member() const {
    Result<std::vector<std::string>> names = movable_names(data_ / "member");
    if (names && !wal_.empty()) {
      std::error_code error;
      const std::string wal = fs::weakly_canonical(wal_, error).string() + "/";
      std::erase_if(*names, [&](const std::string& name) {
        return wal.starts_with(fs::weakly_canonical(data_ / "member" / name, error).string() + "/");
      });
    }
    return names;
  }

  [[nodiscard]] Status check_nothing_waits() const {
    const Result<std::vector<std::string>> names = names_in_member();
    QUORATE_TRY(names);
    return names->empty() ? Status() : unclear("has `" + names->front() + "`, but no snap/db");
  }

  [[nodiscard]] std::unexpected<Error> unclear(const std::string& finding) const {
    return fail(ErrorCode::invalid, "'" + (data_ / "member").string() + "' " + finding +
                                        ", so it is unclear which data to serve; put there what `etcdutl snapshot "
                                        "restore` has made, or move that folder away");
  }

  /// Locks the directory itself: a refused start must not leave a file `lock`.
  Status lock() {
    lock_ = env_posix::Descriptor(::open(data_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    const Result<std::string> user = env_posix::DataDirectory::process_using(data_);
    QUORATE_TRY(user);
    if (!user->empty() || (::flock(lock_.get(), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)) {
      return fail(ErrorCode::busy, "data directory '" + data_.string() + "' is in use by another process" +
                                       (user->empty() ? "" : " (pid " + *user + ")") + "; stop it before a restore");
    }
    return {};
  }

  /// Removes a new member that no start has used, with its log.
  void discard(const char* folder) const {
    std::error_code error;
    if (const fs::path log = fs::read_symlink(data_ / folder / "log", error); log.filename() == kNewLogFolder) {
      fs::remove_all(log, error);
    }
    fs::remove_all(data_ / folder, error);
  }

  // ---- checks, which change nothing

  [[nodiscard]] Result<EtcdRestore> read_source() const {
    const fs::path member = restored_member_of(data_);
    if (is_there(member / "member")) {
      return unclear("has both `snap` and another `member`");
    }
    const Result<std::vector<std::string>> in_wal = movable_names(wal_);
    QUORATE_TRY(in_wal);
    const bool uses_wal = std::ranges::any_of(*in_wal, [](const std::string& name) { return name.ends_with(".wal"); });
    Result<EtcdRestore> source = read_etcd_restore(member, uses_wal ? wal_ : member / "wal");
    if (!source && source.error().code == ErrorCode::foreign) {
      return fail(ErrorCode::invalid, "data directory '" + data_.string() +
                                          "' is etcd's, and etcd has run on it; to take its data over, import it into "
                                          "another directory, with this node's --name and --initial-cluster: quorate "
                                          "import etcd '" +
                                          data_.string() + "' --data-dir=DIRECTORY" +
                                          (uses_wal ? " --etcd-wal-dir='" + wal_.string() + "'" : ""));
    }
    if (!source && source.error().code == ErrorCode::not_found) {
      return fail(ErrorCode::invalid, "'" + member.string() +
                                          "' has a database of etcd, but not its log: the restore has failed, or the "
                                          "database was only copied. If the restore had a --wal-dir, start with the "
                                          "same one; else run: " +
                                          restore_command());
    }
    if (source && !std::ranges::all_of(*in_wal, is_etcd_log_name) && !is_own_log_in_wal()) {
      return fail(ErrorCode::foreign, "--wal-dir=" + wal_.string() +
                                          " has files that are neither the log of data "
                                          "directory '" +
                                          data_.string() + "' nor of the restore; move them away");
    }
    return source;
  }

  [[nodiscard]] bool is_own_log_in_wal() const {
    std::error_code error;
    const auto old = env_posix::DataDirectory::look(data_);
    return fs::equivalent(data_ / "log", wal_, error) && (!old || !*old || has_own_log(data_, (*old)->birth));
  }

  [[nodiscard]] std::string restore_command() const {
    return "quorate snapshot restore '" + (restored_member_of(data_) / "snap" / "db").string() +
           "' --skip-hash-check --data-dir=DIRECTORY, with this node's --name and --initial-cluster";
  }

  /// Describes any old data that does not belong to etcd's first store. Empty if there is none.
  [[nodiscard]] std::string other_data() const {
    if (!is_there(data_ / "identity")) {
      return {};
    }
    if (const auto old = env_posix::DataDirectory::look(data_); old && *old) {
      const consensus::Protocol* const protocol = protocols::find((*old)->who.protocol);
      if (protocol != nullptr && !protocol->keeps_log()) {
        return "the keys of a register";
      }
    }
    const std::optional<std::vector<GroupId>> groups = groups_in_log(data_);
    if (!groups) {  // a lost or damaged log is a common reason for a restore
      return others_.are_wanted ? "data of the other services that this node is configured for" : "";
    }
    if (groups->empty() || groups->back() == kRestoredGroup) {
      return {};
    }
    const std::string service = others_.name_of(groups->back());
    return service.empty() ? "data of group " + std::to_string(groups->back().value())
                           : "data of the service " + service;
  }

  // ---- the three steps

  Status build() {
    Result<EtcdRestore> source = read_source();
    QUORATE_TRY(source);
    if (const std::string other = other_data(); !other.empty()) {
      return fail(ErrorCode::foreign, "data directory '" + data_.string() +
                                          "' has a restored folder `member`, and also " + other +
                                          ", which a snapshot of etcd lacks. To keep the present data, move "
                                          "`member` away. To begin a cluster with only the restored keys, run: " +
                                          restore_command());
    }
    if (options_.initial_cluster_state == "new") {  // every later start makes this check too
      ClusterIdentity kept = source->identity;
      for (MemberIdentity& member : kept.members) {
        member.name = name_of(member.peer_urls, options_);
      }
      QUORATE_TRY(check_kept_identity(options_, kept, log_));
    }
    for (const char* folder : {kUnfinishedFolder, kBuiltFolder, kMovingFolder}) {
      if (is_there(data_ / folder)) {
        // A half-removed folder must not keep its name.
        QUORATE_TRY(rename_durably(data_ / folder, data_ / kUnfinishedFolder));
        discard(kUnfinishedFolder);
      }
    }
    MemberOptions member = options_;
    member.data_dir = data_ / kBuiltFolder;
    if (!wal_.empty()) {
      member.wal_dir = wal_ / kNewLogFolder;
      std::error_code error;
      fs::remove_all(member.wal_dir, error);
      QUORATE_TRY(make_folder_durably(wal_));
    }
    const Result<RestoredMember> built = restore_snapshot({.file = source->database,
                                                           .needs_sum = false,
                                                           .bump_revision = 0,
                                                           .later = {},
                                                           .member = std::move(member),
                                                           .identity = std::move(source->identity),
                                                           .content_hash = source->content_hash});
    QUORATE_TRY(built);
    revision_ = built->revision;
    return {};
  }

  /// Returns the birth of the new member in `folder`. Its log determines the disk, whatever the flags say now.
  Result<std::uint64_t> find_new_member(const fs::path& folder) {
    std::error_code error;
    wal_ = fs::read_symlink(folder / "log", error).parent_path();
    const auto stored = env_posix::DataDirectory::look(is_there(folder / "identity") ? folder : data_);
    QUORATE_TRY(stored);
    if (!*stored) {
      return fail(ErrorCode::corrupt,
                  "'" + folder.string() + "' of an interrupted restore has no identity; restore again");
    }
    aside_ = std::string(kAsidePrefix) + hex((*stored)->birth);
    return (*stored)->birth;
  }

  Status set_old_data_aside() {
    QUORATE_TRY(find_new_member(data_ / kBuiltFolder));
    Result<std::vector<std::string>> of_etcd = names_in_member();
    Result<std::vector<std::string>> of_node = movable_names(data_);
    const Result<std::vector<std::string>> of_log = movable_names(wal_);
    QUORATE_TRY(of_etcd);
    QUORATE_TRY(of_node);
    QUORATE_TRY(of_log);
    // The database is moved first. Once it has moved, any later start finishes this restore.
    std::ranges::stable_partition(*of_etcd, [](const std::string& name) { return name == "snap" || name == "member"; });
    std::erase_if(*of_node, [](const std::string& name) { return !is_node_data_name(name); });
    QUORATE_TRY(move_entries(data_ / "member", *of_etcd, data_ / "member" / aside_));
    QUORATE_TRY(move_entries(data_, *of_node, data_ / aside_));
    QUORATE_TRY(move_entries(wal_, *of_log, wal_ / aside_));
    return rename_durably(data_ / kBuiltFolder, data_ / kMovingFolder);
  }

  Status move_in() {
    const fs::path folder = data_ / kMovingFolder;
    const Result<std::uint64_t> birth = find_new_member(folder);
    QUORATE_TRY(birth);
    Result<std::vector<std::string>> names = movable_names(folder);
    QUORATE_TRY(names);
    std::erase(*names, "lock");
    if (!wal_.empty()) {
      std::erase(*names, "log");
      const Result<std::vector<std::string>> of_log = movable_names(wal_ / kNewLogFolder);
      QUORATE_TRY(of_log);
      QUORATE_TRY(move_entries(wal_ / kNewLogFolder, *of_log, wal_));
      QUORATE_TRY(settle_log_location(data_, wal_, *birth));
    }
    // The identity is moved last, so that an older program does not start on incomplete data.
    std::ranges::stable_partition(*names, [](const std::string& name) { return name != "identity"; });
    QUORATE_TRY(move_entries(folder, *names, data_));
    std::vector<Field> fields = {{"from", (data_ / "member").string()}};
    if (revision_) {
      fields.emplace_back("revision", std::to_string(*revision_));
    }
    fields.emplace_back("old data", is_there(data_ / aside_) ? (data_ / aside_).string() : "none");
    log_.write_line(Level::warn, "took over a restored snapshot", fields);
    discard(kMovingFolder);
    return sync_directory(data_);
  }

  const MemberOptions& options_;
  const OtherServices& others_;
  EventLog& log_;
  const fs::path data_;
  fs::path wal_;  ///< empty: the log is in the data directory
  env_posix::Descriptor lock_;
  std::string aside_;                     ///< the name of the folders to which replaced data is moved
  std::optional<std::int64_t> revision_;  ///< not known if an earlier start has built the member
};

}  // namespace

bool has_restored_folder(const std::string& data_dir) {
  const fs::path data(data_dir);
  return is_there(restored_member_of(data) / "snap") || is_there(data / kBuiltFolder) || is_there(data / kMovingFolder);
}

Status take_over_restored_folder(const MemberOptions& options, const OtherServices& others, EventLog& log) {
  return RestoredFolder(options, others, log).take_over();
}

}  // namespace quorate::server
