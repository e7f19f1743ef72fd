#pragma once
// ZooKeeper's tree on a simulated server, without its front end.
//
// Owned by the node.

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "simulator/sim/daemon.h"
#include "zookeeper/service/znode_service.h"
#include "zookeeper/sim/tree_backup.h"

namespace quorate::sim {

class TreeService final : public Service {
 public:
  static constexpr std::string_view kName = "zookeeper";
  static constexpr GroupId kGroup{900'000};

  /// The node supplies the entropy, and the fields of service::ServiceConfig.
  TreeService(node::Node& node, zookeeper::ZnodeConfig config) : node_(node) {
    const service::GroupContext context = node.group_context_of(spec_);
    static_cast<service::ServiceConfig&>(config) = context.config;
    config.entropy = &node.environment().entropy;
    tree_ = zookeeper::ZnodeService::make(config, context);
  }

  [[nodiscard]] std::string name() const override { return std::string(kName); }
  [[nodiscard]] Status open() override { return node_.start_following_group(*this, spec_, *tree_); }
  void shut_down() override { tree_->shut_down(); }

  [[nodiscard]] zookeeper::ZnodeService& tree() const { return *tree_; }
  [[nodiscard]] const zookeeper::tree::Store& store() const {
    return static_cast<const zookeeper::tree::Store&>(tree_->state_machine());
  }
  void take_backup(Cluster& cluster) { backups_.push_back(std::make_unique<TreeBackup>(cluster, *tree_, store())); }

 private:
  node::Node& node_;
  const node::GroupSpec spec_{.id = kGroup, .has_weights = true};
  std::unique_ptr<zookeeper::ZnodeService> tree_;
  std::vector<std::unique_ptr<TreeBackup>> backups_;
};

[[nodiscard]] inline TreeService& tree_service_of(const Server& member) {
  return *static_cast<TreeService*>(member.find_service(TreeService::kName));
}

/// The tree's service on a member.
[[nodiscard]] inline zookeeper::ZnodeService& tree_of(const Server& member) { return tree_service_of(member).tree(); }

}  // namespace quorate::sim
