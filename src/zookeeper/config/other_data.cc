#include "zookeeper/config/other_data.h"

#include <filesystem>
#include <system_error>

#include "base/quoting.h"
#include "server/data/unused_directory.h"
#include "zookeeper/config/zookeeper_fence.h"

namespace quorate::zookeeper {
namespace {

namespace fs = std::filesystem;

/// The path of a ZooKeeper snapshot or log in `directory`, or empty if there is none. A folder that this user cannot
/// read may have one.
std::string find_zookeeper_file(const std::string& directory) {
  std::error_code error;
  const fs::path folder = fs::path(directory) / "version-2";
  for (fs::directory_iterator at(folder, error); !error && at != fs::directory_iterator(); at.increment(error)) {
    const std::string name = at->path().filename().string();
    const bool is_log = name.starts_with("log.") && !name.starts_with(kFenceLog);
    if (is_log || name.starts_with("snapshot.")) {
      return at->path().string();
    }
  }
  return error == std::errc::permission_denied ? folder.string() : "";
}

Error found_zookeeper_data(const std::string& directory, const std::string& file, const std::string& advice) {
  return {ErrorCode::foreign,
          "'" + directory + "' has the data of a ZooKeeper server (" + file + "). Nothing was changed. " + advice};
}

}  // namespace

std::vector<cluster::OtherData> find_other_data(const ZookeeperSettings& zookeeper, const std::string& data_dir) {
  std::vector<cluster::OtherData> found;
  const fs::path own = (fs::path(data_dir) / "").parent_path();
  const bool may_be_in_data_dir = own.filename() == "quorate" || own.filename() == "version-2";
  for (const std::string& directory :
       {data_dir, may_be_in_data_dir ? (own / "..").lexically_normal().string() : data_dir}) {
    if (const std::string file = find_zookeeper_file(directory); zookeeper.data_dir.empty() && !file.empty()) {
      const std::string advice = "`quorate import zookeeper " + shell_word(directory) +
                                 " --data-dir=NEW` imports it; then start with that --data-dir";
      found.push_back({found_zookeeper_data(directory, file, advice), /*is_configured=*/false});
    }
  }
  if (zookeeper.data_dir.empty()) {
    return found;
  }
  std::error_code error;
  const std::string usual = (fs::path(zookeeper.data_dir) / "quorate").string();
  const bool is_moved = fs::weakly_canonical(data_dir, error) != fs::weakly_canonical(usual, error);
  if (is_moved && server::is_bootstrapped(usual)) {
    found.push_back({Error{ErrorCode::foreign, "'" + usual +
                                                   "' has the data of this zoo.cfg, but --data-dir or "
                                                   "ETCD_DATA_DIR selects '" +
                                                   data_dir + "'"}
                         .with_advice("start with --data-dir=" + shell_word(usual) + ", or move that directory away")});
  }
  std::string advice = "`quorate import zookeeper --zookeeper-config=" + shell_word(zookeeper.config_file) +
                       (is_moved ? " --data-dir=" + shell_word(data_dir) : "") +
                       "` imports it; then start this server again";
  if (server::is_bootstrapped(data_dir)) {
    advice +=
        ". First move '" + data_dir + "' away, which has other data. To serve that instead, move `version-2` away";
  }
  for (const std::string& directory : {zookeeper.data_dir, zookeeper.log_dir}) {
    if (const std::string file = directory.empty() ? "" : find_zookeeper_file(directory); !file.empty()) {
      found.push_back({found_zookeeper_data(directory, file, advice)});
    }
  }
  return found;
}

}  // namespace quorate::zookeeper
