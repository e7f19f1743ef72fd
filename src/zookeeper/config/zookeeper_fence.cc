#include "zookeeper/config/zookeeper_fence.h"

#include <filesystem>
#include <system_error>

#include "base/quoting.h"
#include "env/posix/file_replacement.h"

namespace quorate::zookeeper {

Result<std::string> fence_zookeeper(const ZookeeperSettings& zookeeper, const std::string& data_dir) {
  namespace fs = std::filesystem;
  std::error_code error;
  // A member with another --data-dir may be a rehearsal, beside a ZooKeeper that still needs its dataDir.
  const bool is_taken_over = fs::equivalent(fs::path(data_dir) / "..", zookeeper.data_dir, error);
  const fs::path fence = fs::path(zookeeper.data_dir) / "version-2" / kFenceLog;
  if (!is_taken_over || fs::exists(fence, error)) {
    return std::string();
  }
  const std::string notice = "Quorate has the data of this dataDir. Do not delete '" + fence.string() +
                             "': it keeps ZooKeeper from serving an empty or outdated tree. To go back to ZooKeeper "
                             "with all writes, stop all members, and run `quorate export zookeeper " +
                             shell_word(data_dir) +
                             " --to=NEW_DATADIR`, also listing copies of the other members' directories "
                             "(docs/zookeeper/migration.md)";
  fs::create_directory(fence.parent_path(), error);  // if this fails, so does the write
  QUORATE_TRY(posix::replace_file(fence, notice + "\n"));
  QUORATE_TRY(posix::sync_directory(zookeeper.data_dir));
  return notice;
}

}  // namespace quorate::zookeeper
