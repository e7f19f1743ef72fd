#pragma once
// The node information that ZooKeeper's four-letter words show.
//
// Owned by ZookeeperService, on the loop.

#include <string>

#include "base/ids.h"
#include "server/hosted_service.h"
#include "zookeeper/api/server_info.h"
#include "zookeeper/config/settings.h"
#include "zookeeper/service/config_node_format.h"
#include "zookeeper/service/znode_service.h"

namespace quorate::zookeeper {

class ZookeeperServerInfo final : public ServerInfo {
 public:
  /// `group`: the group of `tree`. `recovery`: how long it took to load the tree from disk.
  ZookeeperServerInfo(const server::ServiceContext& context, const ZookeeperSettings& settings, GroupId group,
                      const ZnodeService& tree, Duration recovery)
      : context_(context), settings_(settings), group_(group), tree_(tree), recovery_(recovery) {}

  [[nodiscard]] EnsembleStatus ensemble() const override;
  [[nodiscard]] std::string settings() const override;
  [[nodiscard]] std::string environment() const override;
  [[nodiscard]] std::string system_properties() const override;
  [[nodiscard]] DirectorySizes directory_sizes() const override;
  [[nodiscard]] DescriptorCounts descriptors() const override;
  [[nodiscard]] NodeTimes times() const override;
  [[nodiscard]] AdminInfo admin() const override;

 private:
  void add_observers(AdminInfo& info, const consensus::CoreStatus& status) const;
  /// The current servers from /zookeeper/config, or from zoo.cfg until that znode has been written.
  [[nodiscard]] Ensemble servers() const;

  const server::ServiceContext& context_;
  const ZookeeperSettings& settings_;
  const GroupId group_;
  const ZnodeService& tree_;
  const Duration recovery_;
};

}  // namespace quorate::zookeeper
