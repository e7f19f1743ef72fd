#pragma once
// The facts about the node that ZooKeeper's four-letter words show.
//
// Owned by ZookeeperService, on the loop.

#include <string>

#include "base/ids.h"
#include "server/hosted_service.h"
#include "zookeeper/api/server_facts.h"
#include "zookeeper/config/settings.h"
#include "zookeeper/service/ensemble.h"
#include "zookeeper/service/znode_service.h"

namespace quorate::server {

class ZookeeperFacts final : public zookeeper::ServerFacts {
 public:
  /// `group`: the group of `tree`. `recovery`: how long it took to load the tree from disk.
  ZookeeperFacts(const ServiceContext& context, const ZookeeperSettings& settings, GroupId group,
                 const service::ZnodeService& tree, Duration recovery)
      : context_(context), settings_(settings), group_(group), tree_(tree), recovery_(recovery) {}

  [[nodiscard]] zookeeper::Ensemble ensemble() const override;
  [[nodiscard]] std::string settings() const override;
  [[nodiscard]] std::string environment() const override;
  [[nodiscard]] std::string system_properties() const override;
  [[nodiscard]] zookeeper::DirectorySizes directory_sizes() const override;
  [[nodiscard]] zookeeper::DescriptorCounts descriptors() const override;
  [[nodiscard]] zookeeper::NodeTimes times() const override;
  [[nodiscard]] zookeeper::AdminFacts admin() const override;

 private:
  void add_observers(zookeeper::AdminFacts& facts, const consensus::CoreStatus& status) const;
  /// The current servers from /zookeeper/config, or from zoo.cfg until that node is written.
  [[nodiscard]] service::Ensemble servers() const;

  const ServiceContext& context_;
  const ZookeeperSettings& settings_;
  const GroupId group_;
  const service::ZnodeService& tree_;
  const Duration recovery_;
};

}  // namespace quorate::server
