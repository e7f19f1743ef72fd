#include "etcd/files/legacy_groups_check.h"

#include <algorithm>
#include <filesystem>
#include <vector>

#include "env/posix/data_directory.h"
#include "etcd/files/move_aside.h"
#include "server/data/stopped_directory.h"

namespace quorate::etcd {

Status check_single_store(const std::string& data_dir, std::span<const GroupId> groups) {
  constexpr GroupId kMaxStoreGroup{4096};  // the largest value of --groups; other services use higher group ids
  const auto is_extra_store = [&](GroupId group) { return group.value() > 1 && group <= kMaxStoreGroup; };
  if (std::ranges::none_of(groups, is_extra_store)) {
    return {};
  }
  return fail(ErrorCode::invalid,
              "data directory '" + data_dir +
                  "' has multiple key-value stores (--groups), which are no longer supported. Start Quorate 0.2 on it "
                  "with the same flags as before, save a snapshot of each store, and restore each snapshot into a "
                  "cluster of its own: docs/operating/upgrades.md#migrating-from-multiple-stores");
}

Status check_single_store_before_upgrade(const server::MemberOptions& options) {
  const std::filesystem::path data(options.data_dir);
  // Check only directories that were last used by version 0.2 or older. Later versions either create kMarkerFolder at
  // every start, or run with a zoo.cfg, which 0.2 did not support.
  if (options.server_file || !path_exists(data / "identity") || path_exists(data / posix::kMarkerFolder)) {
    return {};
  }
  return check_single_store(options.data_dir, server::groups_in_log(options.data_dir).value_or(std::vector<GroupId>()));
}

}  // namespace quorate::etcd
