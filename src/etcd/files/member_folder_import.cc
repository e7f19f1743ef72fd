#include "etcd/files/member_folder_import.h"

#include <algorithm>
#include <filesystem>
#include <optional>
#include <string_view>
#include <system_error>
#include <vector>

#include "base/quoting.h"
#include "base/text.h"
#include "codec/quoted.h"
#include "env/posix/data_directory.h"
#include "env/posix/file_replacement.h"
#include "etcd/files/etcd_data_directory.h"
#include "etcd/files/restore.h"
#include "server/data/etcd_fence.h"
#include "server/data/unused_directory.h"
#include "server/data/wal_directory.h"
#include "server/members/local_facts.h"

namespace quorate::etcd {
namespace {

namespace fs = std::filesystem;

// The new member is staged in a folder whose name indicates the next step.
constexpr const char* kUnfinishedFolder = "restore.built.restoring";  // still being written by create_member()
constexpr const char* kMovingFolder = "restore.moving";               // the new data is being moved into place

// The subfolder of etcd's data directory that a refusal suggests for `quorate import etcd`.
constexpr const char* kImportedFolder = "imported";

bool is_etcd_segment_name(std::string_view name) { return name.ends_with(".wal") && !server::is_etcd_fence_name(name); }

bool is_etcd_log_name(std::string_view name) { return name.ends_with(".wal") || name.ends_with(".tmp"); }

/// Returns the restored folder: `member`, or `member/member`. If an old `member` folder still exists, `mv` and `cp` put
/// the restored folder inside it.
fs::path restored_member_of(const fs::path& data) {
  const fs::path member = data / "member";
  return path_exists(member / "member") && !path_exists(member / "snap") ? member / "member" : member;
}

class RestoredFolder {
 public:
  explicit RestoredFolder(const server::MemberOptions& options) : options_(options), data_(options.data_dir) {
    // Without --wal-dir, follow the `log` symlink, so that a WAL on a separate disk stays there, as at any other start.
    std::error_code error;
    wal_ = options.wal_dir;
    if (wal_.empty() && fs::is_symlink(data_ / "log", error)) {
      wal_ = fs::canonical(data_ / "log", error);
    }
  }

  [[nodiscard]] Status check() const {
    if (!path_exists(restored_member_of(data_) / "snap")) {
      return {};
    }
    const Result<RestoreOptions> source = read_source();
    QUORATE_TRY(source);
    return server::check_new_identity(options_, *source->identity);
  }

  Status take_over(const OtherServices& others, server::EventLog& log) {
    if (!has_restored_folder(data_)) {
      discard(kUnfinishedFolder);
      QUORATE_TRY(check_nothing_waits());
      fence_source_of_import(log);
      return {};
    }
    const Result<posix::Descriptor> lock = lock_for_moves(data_);
    QUORATE_TRY(lock);
    // If etcd's database has not been moved aside yet, convert it now, even if an interrupted start already did so: the
    // operator may have replaced the database since then.
    if (path_exists(restored_member_of(data_) / "snap")) {
      QUORATE_TRY(build(others));
    }
    // Not earlier, so that etcd can still start after a refusal or a failed conversion.
    QUORATE_TRY(server::fence_etcd(data_));
    if (path_exists(data_ / kBuiltFolder)) {
      QUORATE_TRY(set_old_data_aside());
    }
    return move_in(log);
  }

 private:
  /// The entries of `member`, excluding the --wal-dir folder.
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
    return names->empty() ? Status() : unclear("has " + codec::quoted(names->front()) + ", but no snap/db");
  }

  [[nodiscard]] std::unexpected<Error> unclear(const std::string& finding) const {
    return fail(ErrorCode::invalid, "'" + (data_ / "member").string() + "' " + finding +
                                        ", so it is unclear which data to serve; replace it with the output of "
                                        "`etcdutl snapshot restore`. To keep the current data, run: " +
                                        keep_command());
  }

  /// After import_command(), the parent directory still has etcd's files, which this start makes outdated.
  void fence_source_of_import(server::EventLog& log) const {
    std::error_code error;
    const fs::path own = fs::canonical(data_, error);
    const bool was_imported_in_place = own.filename() == kImportedFolder && path_exists(own / "identity") &&
                                       path_exists(own.parent_path() / "member" / "snap");
    if (!was_imported_in_place) {
      return;
    }
    // That directory may belong to etcd's user, or be read-only for this service, which must not stop the member.
    if (const Status fenced = server::fence_etcd(own.parent_path()); !fenced) {
      log.warn("etcd could still start in the parent directory, without Quorate's writes",
               {{"error", fenced.error().text}, {"next", "make that directory writable, and restart"}});
    }
  }

  /// After import_command(), a start with the old --data-dir would serve etcd's outdated files.
  [[nodiscard]] Status check_not_imported() const {
    const fs::path imported = data_ / kImportedFolder;
    if (!path_exists(imported / "identity")) {
      return {};
    }
    return fail(
        ErrorCode::invalid,
        "etcd's data in '" + data_.string() + "' was already imported, and the import may have newer writes",
        "start with --data-dir=" + shell_word(imported.string()) + ", or move that directory away to drop them");
  }

  /// Deletes the staging folder `folder` and its log. It holds imported data on which no member has run yet.
  void discard(const char* folder) const {
    std::error_code error;
    if (const fs::path log = fs::read_symlink(data_ / folder / "log", error); log.filename() == kNewLogFolder) {
      fs::remove_all(log, error);
    }
    fs::remove_all(data_ / folder, error);
  }

  // ---- checks, which change nothing

  [[nodiscard]] Result<RestoreOptions> read_source() const {
    const fs::path member = restored_member_of(data_);
    if (path_exists(member / "member")) {
      return unclear("has both `snap` and another `member`");
    }
    const Result<std::vector<std::string>> in_wal = movable_names(wal_);
    QUORATE_TRY(in_wal);
    const bool uses_wal = std::ranges::any_of(*in_wal, is_etcd_segment_name);
    const fs::path wal = uses_wal ? wal_ : member / "wal";
    Result<RestoreOptions> source = read_unused_source(member, wal);
    if (!source && source.error().code == ErrorCode::foreign) {
      source = read_used_source(member, wal);
      QUORATE_TRY(source);
    }
    if (!source && source.error().code == ErrorCode::not_found) {
      return fail(ErrorCode::invalid, "'" + member.string() +
                                          "' has an etcd database, but not its log: the restore has failed, or the "
                                          "database was only copied. If the restore had a --wal-dir, start with the "
                                          "same one; else run: " +
                                          restore_command());
    }
    if (source && !std::ranges::all_of(*in_wal, is_etcd_log_name) && !is_own_log_in_wal()) {
      return fail(ErrorCode::foreign,
                  "--wal-dir=" + wal_.string() +
                      " has files that are neither the log of data "
                      "directory '" +
                      data_.string() + "' nor of the restore",
                  "move them away");
    }
    return source;
  }

  [[nodiscard]] static Result<RestoreOptions> read_unused_source(const fs::path& member, const fs::path& wal) {
    const Result<EtcdRestore> restore = read_etcd_restore(member, wal);
    QUORATE_TRY(restore);
    return RestoreOptions{
        .file = restore->database, .identity = restore->identity, .content_hash = restore->content_hash};
  }

  /// Reads a folder that etcd has run on. Without --force-new-cluster, refuses it if the etcd cluster had other
  /// members: this member may lack acknowledged writes, and members that imported logs of different lengths would not
  /// form a cluster.
  [[nodiscard]] Result<RestoreOptions> read_used_source(const fs::path& member, const fs::path& wal) const {
    QUORATE_TRY(check_not_imported());
    const Result<EtcdMembership> membership = read_etcd_membership(member, wal);
    QUORATE_TRY(membership);
    const auto refuse = [&](const std::string& reason) {
      return fail(ErrorCode::invalid,
                  "data directory '" + data_.string() + "' is etcd's, and etcd has run on it" + reason +
                      import_command(wal == wal_ ? " --etcd-wal-dir=" + shell_word(wal_.string()) : ""));
    };
    if (!membership->is_alone && !options_.force_new_cluster) {
      return refuse(
          " with other members, whose logs may have newer writes. Stop them all. All must import the same data: copy "
          "their directories here, and list them after this one (docs/etcd/moving-from-etcd.md). Run ");
    }
    // An embedded etcd ignores the fence. So etcd may have bootstrapped an empty cluster here by mistake.
    // Do not let that cluster's data replace Quorate's without asking.
    if (server::is_bootstrapped(data_) && !membership->began_with_restore) {
      return refuse(", next to Quorate's data. To keep Quorate's data, run: " + keep_command() +
                    ". To import etcd's, run ");
    }
    Result<EtcdDirectory> directory = read_etcd_directory(member.parent_path(), wal);
    QUORATE_TRY(directory);
    if (directory->is_corrupt) {
      return refuse(" and raised the CORRUPT alarm. Restore a backup; or, to import the data as it is, run ");
    }
    if (directory->has_v2_keys) {
      return refuse(" with keys of the v2 API, which Quorate does not serve. To drop them, add --accept v2-data to ");
    }
    const server::MemberIdentity self{membership->self, options_.name, server::url_texts(options_.advertise_peer_urls)};
    return RestoreOptions{
        .file = directory->database,
        .commands_to_replay = std::move(directory->commands_to_replay),
        .identity = server::ClusterIdentity{.cluster = membership->cluster, .self = self.id, .members = {self}}};
  }

  [[nodiscard]] bool is_own_log_in_wal() const {
    std::error_code error;
    const auto old = posix::DataDirectory::look(data_);
    if (!fs::equivalent(data_ / "log", wal_, error)) {
      return false;
    }
    return !old || !*old || server::has_own_wal(data_, (*old)->data_dir_id);
  }

  /// Returns the shell command that moves etcd's data away. The command recreates an empty `member` folder, because a
  /// missing folder would make the node start without data (member_folder_removal.h).
  [[nodiscard]] std::string keep_command() const {
    const std::string member = (data_ / "member").string();
    return "mv " + shell_word(member) + " " + shell_word(member + ".etcd") + " && mkdir -m 700 " + shell_word(member);
  }

  /// Returns the instructions for running `quorate import etcd`, for an error message. `flags` are appended to the
  /// command.
  [[nodiscard]] std::string import_command(const std::string& flags) const {
    const std::string members = join(options_.initial_cluster, ",", [](const server::InitialMember& one) {
      return join(one.peer_urls, ",", [&one](const server::Url& url) { return one.name + "=" + url.text(); });
    });
    return "`quorate import etcd " + shell_word(restored_member_of(data_).parent_path().string()) +
           " --data-dir=" + shell_word((data_ / kImportedFolder).string()) + " --name=" + shell_word(options_.name) +
           " --initial-cluster=" + shell_word(members) +
           " --initial-cluster-token=" + shell_word(options_.initial_cluster_token) + flags +
           "`, and start with that --data-dir" + (wal_.empty() ? "" : " and an empty --wal-dir");
  }

  [[nodiscard]] std::string restore_command() const {
    return "quorate snapshot restore " + shell_word((restored_member_of(data_) / "snap" / "db").string()) +
           " --skip-hash-check --data-dir=DIRECTORY, with this node's --name and --initial-cluster";
  }

  // ---- the three steps: build the new member, set the old data aside, move the new member into place

  Status build(const OtherServices& others) {
    Result<posix::Descriptor> database_lock = lock_etcd_database(restored_member_of(data_) / "snap" / "db");
    Result<RestoreOptions> source = read_source();
    QUORATE_TRY(source);  // first, because its errors say more
    QUORATE_TRY(database_lock);
    database_lock_ = std::move(*database_lock);
    if (const std::string other = other_data_in(data_, others); !other.empty()) {
      return fail(ErrorCode::foreign,
                  "data directory '" + data_.string() + "' has a restored folder `member`, and also " + other +
                      ", which an etcd snapshot does not contain. To keep the current data, run: " + keep_command() +
                      ". To bootstrap a cluster with only the restored keys, run: " + restore_command());
    }
    // Check the identity against the flags now, because every later start will make the same check.
    QUORATE_TRY(server::check_new_identity(options_, *source->identity));
    for (const char* folder : {kUnfinishedFolder, kBuiltFolder, kMovingFolder}) {
      if (path_exists(data_ / folder)) {
        // Rename first, so that a crash cannot leave a half-removed folder under a name that marks it as complete.
        QUORATE_TRY(rename_durably(data_ / folder, data_ / kUnfinishedFolder));
        discard(kUnfinishedFolder);
      }
    }
    server::MemberOptions member = options_;
    member.data_dir = data_ / kBuiltFolder;
    if (!wal_.empty()) {
      member.wal_dir = wal_ / kNewLogFolder;
      std::error_code error;
      fs::remove_all(member.wal_dir, error);
      QUORATE_TRY(make_folder_durably(wal_));
    }
    source->needs_checksum = false;
    source->member = std::move(member);
    const Result<RestoredMember> built = restore_snapshot(*source);
    QUORATE_TRY(built);
    revision_ = built->revision;
    is_unused_restore_ = source->content_hash.has_value();
    replayed_requests_ = source->commands_to_replay.size();
    return {};
  }

  /// Returns the data directory id of the new member in `folder`. Also sets `wal_` from that member's log location,
  /// which takes precedence over the current flags.
  Result<std::uint64_t> find_new_member(const fs::path& folder) {
    std::error_code error;
    wal_ = fs::read_symlink(folder / "log", error).parent_path();
    const auto stored = posix::DataDirectory::look(path_exists(folder / "identity") ? folder : data_);
    QUORATE_TRY(stored);
    if (!*stored) {
      return fail(ErrorCode::corrupt, "'" + folder.string() + "' of an interrupted restore has no identity",
                  "restore again");
    }
    aside_ = std::string(kAsidePrefix) + hex((*stored)->data_dir_id);
    return (*stored)->data_dir_id;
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
    std::erase_if(*of_node, [](const std::string& name) { return !posix::is_node_data_name(name); });
    QUORATE_TRY(move_entries(data_ / "member", *of_etcd, data_ / "member" / aside_));
    QUORATE_TRY(move_entries(data_, *of_node, data_ / aside_));
    // Add the marker folder to the data that was set aside; without it, no node could start from that data again.
    if (path_exists(data_ / aside_)) {
      QUORATE_TRY(make_folder_durably(data_ / aside_ / posix::kMarkerFolder));
    }
    QUORATE_TRY(move_entries(wal_, *of_log, wal_ / aside_));
    return rename_durably(data_ / kBuiltFolder, data_ / kMovingFolder);
  }

  Status move_in(server::EventLog& log) {
    const fs::path folder = data_ / kMovingFolder;
    const Result<std::uint64_t> data_dir_id = find_new_member(folder);
    QUORATE_TRY(data_dir_id);
    Result<std::vector<std::string>> names = movable_names(folder);
    QUORATE_TRY(names);
    std::erase(*names, "lock");
    std::erase_if(*names, server::is_etcd_fence_name);  // the data directory has them already
    if (!wal_.empty()) {
      std::erase(*names, "log");
      const Result<std::vector<std::string>> of_log = movable_names(wal_ / kNewLogFolder);
      QUORATE_TRY(of_log);
      QUORATE_TRY(move_entries(wal_ / kNewLogFolder, *of_log, wal_));
      QUORATE_TRY(server::prepare_wal_directory(data_, wal_, *data_dir_id));
    }
    // Move the `identity` file last, so that after a crash an older Quorate version does not start on incomplete data.
    std::ranges::stable_partition(*names, [](const std::string& name) { return name != "identity"; });
    QUORATE_TRY(move_entries(folder, *names, data_));
    if (path_exists(data_ / "member" / aside_)) {
      log_takeover(log);
    }
    discard(kMovingFolder);
    return posix::sync_directory(data_);
  }

  void log_takeover(server::EventLog& log) const {
    std::vector<server::Field> fields = {{"from", (data_ / "member").string()}};
    if (revision_) {
      fields.emplace_back("revision", std::to_string(*revision_));
      fields.emplace_back("later requests", std::to_string(replayed_requests_));
    }
    fields.emplace_back("old data", path_exists(data_ / aside_) ? (data_ / aside_).string() : "none");
    fields.emplace_back("etcd's files", (data_ / "member" / aside_).string());
    fields.emplace_back("means", "etcd's files get no more writes, so etcd now refuses to start in this directory");
    fields.emplace_back("way back",
                        "stop all members, run `quorate snapshot save FILE --data-dir=" + shell_word(data_.string()) +
                            "` with a --data-dir for a copy of each other member, run `etcdutl snapshot restore FILE`, "
                            "and start etcd on the new directory: "
                            "docs/etcd/moving-from-etcd.md#migrating-back-to-etcd");
    const char* const message =
        is_unused_restore_ ? "took over a restored snapshot" : "took over etcd's data directory";
    log.write_line(server::Level::warn, message, fields);
  }

  const server::MemberOptions& options_;
  const fs::path data_;
  fs::path wal_;                          ///< empty if the log is in the data directory
  std::string aside_;                     ///< the name of the folders to which replaced data is moved
  std::optional<std::int64_t> revision_;  ///< the restored revision; unset if an earlier start built the member
  std::size_t replayed_requests_ = 0;     ///< requests replayed from etcd's log
                                          /// True if etcd is known not to have run on the restored data.
  bool is_unused_restore_ = false;
  posix::Descriptor database_lock_;  ///< keeps a restarted etcd from accepting writes that the conversion would miss
};

}  // namespace

bool has_restored_folder(const std::string& data_dir) {
  const fs::path data(data_dir);
  return path_exists(restored_member_of(data) / "snap") || path_exists(data / kBuiltFolder) ||
         path_exists(data / kMovingFolder);
}

Status check_restored_folder(const server::MemberOptions& options) { return RestoredFolder(options).check(); }

Status take_over_restored_folder(const server::MemberOptions& options, const OtherServices& others,
                                 server::EventLog& log) {
  return RestoredFolder(options).take_over(others, log);
}

}  // namespace quorate::etcd
