#include "etcd/files/move_aside.h"

#include <algorithm>
#include <cerrno>
#include <optional>
#include <system_error>
#include <utility>

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include "consensus/protocols/protocols.h"
#include "env/posix/data_directory.h"
#include "env/posix/file_replacement.h"
#include "env/posix/system_error.h"
#include "etcd/files/restore.h"
#include "server/data/stopped_directory.h"
#include "server/data/unused_directory.h"
#include "server/data/wal_directory.h"

namespace quorate::etcd {

namespace fs = std::filesystem;

std::string other_data_in(const fs::path& data, const OtherServices& others) {
  if (!path_exists(data / "identity") || server::is_unused(data)) {
    return {};
  }
  if (const auto old = posix::DataDirectory::look(data); old && *old) {
    const consensus::Protocol* const protocol = protocols::find((*old)->who.protocol);
    if (protocol != nullptr && !protocol->keeps_log()) {
      return "the keys of a register";
    }
  }
  const std::optional<std::vector<GroupId>> groups = server::groups_in_log(data);
  if (!groups) {  // the log is lost or damaged, which is a common reason for a restore
    return others.are_wanted ? "data of the other services that this node is configured for" : "";
  }
  if (groups->empty() || groups->back() == kRestoredGroup) {
    return {};
  }
  const std::string service = others.name_of(groups->back());
  return service.empty() ? "data of group " + std::to_string(groups->back().value()) : "data of the service " + service;
}

Result<posix::Descriptor> lock_for_moves(const fs::path& data) {
  posix::Descriptor lock(::open(data.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  const Result<std::string> user = posix::DataDirectory::process_using(data);
  QUORATE_TRY(user);
  if (!user->empty() || (::flock(lock.get(), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)) {
    return fail(ErrorCode::busy,
                "data directory '" + data.string() + "' is in use by another process" +
                    (user->empty() ? "" : " (pid " + *user + ")"),
                "stop it first");
  }
  return lock;
}

bool path_exists(const fs::path& path) {
  std::error_code error;
  return fs::exists(fs::symlink_status(path, error));
}

Result<std::vector<std::string>> movable_names(const fs::path& folder) {
  std::vector<std::string> names;
  std::error_code error;
  for (fs::directory_iterator at(folder, error); !error && at != fs::directory_iterator(); at.increment(error)) {
    std::string name = at->path().filename();
    const bool is_set_aside = name.starts_with(kAsidePrefix) || name.starts_with(server::kRemovedPrefix);
    if (name != "lost+found" && name != kNewLogFolder && !is_set_aside) {
      names.push_back(std::move(name));
    }
  }
  if (error && path_exists(folder)) {
    return std::unexpected(posix::system_error("list '" + folder.string() + "'", error.value()));
  }
  std::ranges::sort(names);
  return names;
}

Status make_folder_durably(const fs::path& folder) {
  if (::mkdir(folder.c_str(), 0700) != 0 && errno != EEXIST) {
    return std::unexpected(posix::system_error("make directory '" + folder.string() + "'", errno));
  }
  return posix::sync_directory(folder / "..");
}

Status rename_durably(const fs::path& from, const fs::path& to) {
  if (::rename(from.c_str(), to.c_str()) != 0) {
    return std::unexpected(posix::system_error("rename '" + from.string() + "' to '" + to.string() + "'", errno));
  }
  QUORATE_TRY(posix::sync_directory(to.parent_path()));
  return posix::sync_directory(from.parent_path());
}

Status move_entries(const fs::path& from, const std::vector<std::string>& names, const fs::path& to) {
  for (const std::string& name : names) {
    QUORATE_TRY(make_folder_durably(to));
    QUORATE_TRY(rename_durably(from / name, to / name));
  }
  return {};
}

}  // namespace quorate::etcd
