#pragma once
// Looks for data where ZooKeeper would find it, so that a member serves no other store in its place.

#include <string>
#include <vector>

#include "cluster/start/start_facts.h"
#include "zookeeper/config/settings.h"

namespace quorate::zookeeper {

/// `data_dir` is the member's own, which a flag may have moved away from the dataDir of zoo.cfg. Changes nothing.
[[nodiscard]] std::vector<cluster::OtherData> find_other_data(const ZookeeperSettings& zookeeper,
                                                              const std::string& data_dir);

}  // namespace quorate::zookeeper
