#include "server/data/rejoin.h"

#include <filesystem>
#include <memory>
#include <system_error>
#include <vector>

#include <unistd.h>

#include "env/posix/data_directory.h"
#include "env/posix/file_replacement.h"
#include "env/posix/files.h"
#include "env/posix/loop.h"
#include "group/host/host.h"
#include "server/data/dry_run_file_system.h"
#include "server/data/etcd_fence.h"

namespace quorate::server {
namespace {

namespace fs = std::filesystem;

/// A symbolic link to the subdirectory.
constexpr const char* kRejoinRequest = "rejoin";

/// Makes `aside` a data directory of its own. It stays quarantined, so it cannot disturb the cluster.
void move_data(const fs::path& data, const fs::path& aside) {
  fs::create_directories(aside / "log");
  fs::permissions(aside, fs::perms::owner_all);
  for (const char* name : {"identity", "met_lives", "member"}) {
    if (fs::exists(data / name)) {
      fs::copy(data / name, aside / name, fs::copy_options::overwrite_existing | fs::copy_options::recursive);
    }
  }
  if (fs::exists(data / "engine")) {
    fs::rename(data / "engine", aside / "engine");
  }
  std::vector<fs::path> copied;
  for (const fs::path& file : std::vector<fs::path>(fs::directory_iterator(data / "log"), {})) {
    if (!fs::is_regular_file(file) || file.filename() == "owner" || is_etcd_fence_name(file.filename().string())) {
      continue;
    }
    std::error_code other_device;
    fs::rename(file, aside / "log" / file.filename(), other_device);
    if (other_device) {
      fs::copy_file(file, aside / "log" / file.filename(), fs::copy_options::overwrite_existing);
      copied.push_back(file);
    }
  }
  ::sync();
  for (const fs::path& file : copied) {
    fs::remove(file);
  }
}

Result<peer::DiskState> read_disk_state(const std::string& data_dir) {
  Result<std::unique_ptr<posix::EventLoop>> loop = posix::EventLoop::make();
  QUORATE_TRY(loop);
  const Result<std::unique_ptr<posix::PosixFiles>> files = posix::PosixFiles::open(data_dir, **loop);
  QUORATE_TRY(files);
  DryRunFileSystem unchanged(**files);
  const auto disk = peer::KnownIncarnations::open(unchanged, group::HostConfig().known_incarnations_file);
  QUORATE_TRY(disk);
  return (*disk)->own();
}

}  // namespace

Result<bool> is_quarantined(const std::string& data_dir) {
  const Result<peer::DiskState> disk = read_disk_state(data_dir);
  QUORATE_TRY(disk);
  return disk->quarantine.has_value();
}

bool has_open_fork(const std::string& data_dir) {
  const Result<peer::DiskState> disk = read_disk_state(data_dir);
  return disk && !disk->forks.empty();
}

bool is_rejoin_requested(const std::string& data_dir) {
  std::error_code error;
  return fs::is_symlink(fs::path(data_dir) / kRejoinRequest, error);
}

Result<std::string> request_rejoin(const std::string& data_dir) try {
  const fs::path data(data_dir);
  if (fs::exists(data / "quorate" / "met_lives")) {  // a configuration file names the parent directory
    return request_rejoin(data / "quorate");
  }
  if (!fs::exists(data / "met_lives")) {
    return fail(ErrorCode::invalid, "'" + data_dir + "' is not the data directory of a member");
  }
  if (!is_rejoin_requested(data_dir)) {
    const Result<bool> may_rejoin = is_quarantined(data_dir);
    QUORATE_TRY(may_rejoin);
    if (!*may_rejoin && !has_open_fork(data_dir)) {
      return fail(ErrorCode::invalid, "the member in '" + data_dir + "' is not quarantined; nothing was changed");
    }
    std::string name;
    for (int number = 1; name.empty() || fs::exists(data / name); ++number) {
      name = std::string(kQuarantinedDataPrefix) + std::to_string(number);
    }
    fs::create_symlink(name, data / kRejoinRequest);
    QUORATE_TRY(posix::sync_directory(data_dir));
  }
  return (data / fs::read_symlink(data / kRejoinRequest)).string();
} catch (const fs::filesystem_error& error) {
  return fail(ErrorCode::io, error.what());
}

Status rejoin(const std::string& data_dir, env::FileSystem& files) try {
  const fs::path data(data_dir);
  const Result<bool> must_move = is_quarantined(data_dir);
  QUORATE_TRY(must_move);
  if (*must_move) {
    move_data(data, data / fs::read_symlink(data / kRejoinRequest).filename());
    QUORATE_TRY(posix::sync_directory(data / "log"));
    QUORATE_TRY(group::Host::end_quarantine(files));
  }
  fs::remove(data / kRejoinRequest);
  return posix::sync_directory(data_dir);
} catch (const fs::filesystem_error& error) {
  return fail(ErrorCode::io, std::string("cannot move the quarantined data aside: ") + error.what());
}

}  // namespace quorate::server
