#include "etcd/files/member_folder_removal.h"

#include <algorithm>
#include <filesystem>
#include <string>
#include <system_error>
#include <vector>

#include "base/quoting.h"
#include "base/text.h"
#include "env/posix/data_directory.h"
#include "server/data/wal_directory.h"

namespace quorate::etcd {
namespace {

namespace fs = std::filesystem;

constexpr const char* kLeavingFolder = "removed-member.moving";

/// Returns the names of the files and folders in `data` that belong to the Quorate node. The file "identity" is first.
Result<std::vector<std::string>> node_data_in(const fs::path& data) {
  Result<std::vector<std::string>> names = movable_names(data);
  QUORATE_TRY(names);
  std::erase_if(*names, [](const std::string& name) { return !posix::is_node_data_name(name); });
  std::ranges::stable_partition(*names, [](const std::string& name) { return name == "identity"; });
  return names;
}

Status check_only_etcd(const fs::path& data, const std::vector<std::string>& names, const OtherServices& others) {
  const std::string other = other_data_in(data, others);
  if (other.empty()) {
    return {};
  }
  std::error_code error;
  const std::string marker = (data / posix::kMarkerFolder).string();
  return fail(ErrorCode::foreign,
              "'" + marker + "' was removed, which for etcd means a start without data. But there is also " + other +
                  ". To continue with all data, run `mkdir -m 700 " + shell_word(marker) +
                  "`. To start without any, run `cd " + shell_word(data.string()) + " && mv " +
                  join(names, " ", shell_word) + " \"$(mktemp -d " + std::string(server::kRemovedPrefix) +
                  "XXXXXX)\"`" + (fs::is_symlink(data / "log", error) ? ", and specify an empty --wal-dir" : ""));
}

/// Moves the log in --wal-dir into a subfolder, so that it stays on the same disk. The `owner` file moves last, because
/// it records which data directory the other files belong to.
Status set_log_aside(const fs::path& leaving, std::uint64_t data_dir_id, const std::string& aside) {
  std::error_code error;
  const fs::path wal = fs::read_symlink(leaving / "log", error);
  if (error || !server::has_own_wal(leaving, data_dir_id)) {
    return {};
  }
  Result<std::vector<std::string>> names = movable_names(wal);
  QUORATE_TRY(names);
  std::ranges::stable_partition(*names, [](const std::string& name) { return name != "owner"; });
  return move_entries(wal, *names, wal / aside);
}

}  // namespace

Status set_aside_if_removed(const server::MemberOptions& options, const OtherServices& others, server::EventLog& log) {
  const fs::path data(options.data_dir);
  const fs::path leaving = data / kLeavingFolder;
  const bool was_interrupted = path_exists(leaving / "identity");
  if (!was_interrupted && !posix::DataDirectory::has_lost_marker(data)) {
    return {};
  }
  const Result<posix::Descriptor> lock = lock_for_moves(data);
  QUORATE_TRY(lock);
  const Result<std::vector<std::string>> names = node_data_in(data);
  QUORATE_TRY(names);
  if (was_interrupted && path_exists(data / "identity")) {
    return fail(ErrorCode::invalid,
                "'" + leaving.string() +
                    "' is left from an interrupted start, and another member has "
                    "run in the data directory since",
                "move that folder away");
  }
  QUORATE_TRY(check_only_etcd(data, *names, others));
  QUORATE_TRY(move_entries(data, *names, leaving));
  const auto stored = posix::DataDirectory::look(leaving);
  QUORATE_TRY(stored);
  const std::uint64_t data_dir_id = stored->value_or(posix::StoredIdentity()).data_dir_id;
  std::string aside = std::string(server::kRemovedPrefix) + hex(data_dir_id);
  while (path_exists(data / aside)) {  // a copy of this data was set aside before
    aside += "-again";
  }
  QUORATE_TRY(set_log_aside(leaving, data_dir_id, aside));
  // Deleting the `member` folder is how an operator asks for an empty start. So recreate that folder in the set-aside
  // data, or a later start on that data would set it aside again.
  QUORATE_TRY(make_folder_durably(leaving / posix::kMarkerFolder));
  QUORATE_TRY(rename_durably(leaving, data / aside));
  log.warn("the folder `member` was removed, so this member starts without data, as etcd would",
           {{"old data", (data / aside).string()},
            {"next", "delete the old data when you are sure; if this was a mistake, start with it as --data-dir"}});
  return {};
}

}  // namespace quorate::etcd
