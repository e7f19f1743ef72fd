#include "server/data/etcd_fence.h"

#include <filesystem>
#include <system_error>

#include "env/posix/file_replacement.h"

namespace quorate::server {
namespace {

// etcd exits if its data directory has this entry beside `member`. Without `member`, etcd 3.4 and 3.5 would run a
// proxy in it, so it must be a file.
constexpr std::string_view kFenceFile = "proxy";
// etcd's error does not say why, but it logs the names of unknown files first.
constexpr std::string_view kFenceNoticeFile = "README-Quorate-has-the-data-do-not-delete-proxy.txt";
// etcd creates no log in a directory that has a file with this suffix.
constexpr std::string_view kWalFenceFile = "quorate.wal";

constexpr std::string_view kFenceNotice = R"(Quorate has the data of this directory, and etcd cannot read it.

The file `proxy` keeps etcd from starting here. DO NOT DELETE IT: etcd would serve an empty or outdated store.

To go back to etcd with all writes, stop Quorate, and run this with its --data-dir as DIR:

  quorate snapshot save DIR/back.db --data-dir DIR
  etcdutl snapshot restore DIR/back.db --data-dir DIR/back --initial-cluster-token back \
    --name NAME --initial-cluster NAME=PEER_URL --initial-advertise-peer-urls PEER_URL

Then start etcd with --data-dir DIR/back, and without the old --wal-dir.
If there is a folder `restore.built` or `restore.moving`, start Quorate once before, to finish the takeover.
Several members need a --data-dir for a copy of each: see "Migrating back to etcd" in Quorate's docs/etcd/moving-from-etcd.md.
)";

Status write_if_missing(const std::filesystem::path& file, std::string_view text) {
  if (std::error_code error; std::filesystem::exists(file, error)) {
    return posix::sync_directory(file.parent_path());  // a killed process may not have synced it
  }
  return posix::replace_file(file, text);
}

}  // namespace

Status fence_etcd(const std::string& data_dir) {
  const std::filesystem::path data(data_dir);
  QUORATE_TRY(write_if_missing(data / kFenceNoticeFile, kFenceNotice));
  QUORATE_TRY(write_if_missing(data / kFenceFile, kFenceNotice));
  std::error_code error;
  const bool has_separate_wal =
      std::filesystem::is_symlink(data / "log", error) && std::filesystem::exists(data / "log" / "owner", error);
  if (!has_separate_wal) {
    return {};
  }
  return write_if_missing(data / "log" / kWalFenceFile, "");  // empty, so that is_unused() sees no log entry in it
}

bool is_etcd_fence_name(std::string_view name) {
  return name == kFenceFile || name == kFenceNoticeFile || name == kWalFenceFile;
}

}  // namespace quorate::server
