#pragma once
// Keeps /zookeeper/config up to date, through the log: see ensemble.h.
//
// The leader writes who is a member. Only a member itself knows where it serves clients, and adds that to its own line
// if ZnodeConfig::announces_client_address says so, or if other lines have such an address.
// Each writes only over the version that it has read, so nothing is lost if two write at once.
//
// Off without ZnodeConfig::client_address. A cluster of one has no such text, as a ZooKeeper alone,
// unless ZnodeConfig::lists_single_server.
// Owned by the group's service, on the loop.

#include <cstdint>
#include <optional>

#include "service/request_engine.h"
#include "zookeeper/service/ensemble.h"
#include "zookeeper/service/znode_config.h"
#include "zookeeper/tree/store.h"

namespace quorate::service {

class ConfigNode {
 public:
  ConfigNode(Parts& parts, RequestEngine& engine, const znode::Store& store, const ZnodeConfig& config)
      : parts_(parts), engine_(engine), store_(store), config_(config) {}

  /// Call it after the replica was attached.
  void start();
  void shut_down();

 private:
  void compare(std::uint64_t);
  void on_written(std::uint64_t, const Answer& answer);
  /// The new content in place of `present`. Nothing if `present` is right, or if another member must write.
  [[nodiscard]] std::optional<Ensemble> correct(const Ensemble& present) const;

  Parts& parts_;
  RequestEngine& engine_;
  const znode::Store& store_;
  const ZnodeConfig& config_;
  env::TimerId timer_ = 0;
};

}  // namespace quorate::service
