#pragma once
// Deletes empty containers and expired TTL nodes, as ZooKeeper's ContainerManager does: on
// the leader, once a minute, through the log.
//
// Invariant: its timer runs only on the leader, and only while there are such nodes.
// Owned by the group's service, on the loop.

#include <cstdint>
#include <string>
#include <vector>

#include "env/timer.h"
#include "service/engine/request_engine.h"
#include "zookeeper/service/znode_config.h"
#include "zookeeper/tree/store.h"

namespace quorate::zookeeper {

class ContainerManager {
 public:
  ContainerManager(service::EngineContext& context, service::RequestEngine& engine, const tree::Store& store,
                   const ZnodeConfig& config)
      : context_(context), engine_(engine), store_(store), config_(config) {}

  /// Arms the cleanup timer if needed. Call it when the tree or the leader has changed.
  void check();
  void shut_down() { timer_.cancel(); }

 private:
  void clean(std::uint64_t);
  void on_deleted(std::uint64_t, const service::Response&) {}
  [[nodiscard]] bool has_work() const;
  [[nodiscard]] std::vector<std::string> find_ended() const;

  service::EngineContext& context_;
  service::RequestEngine& engine_;
  const tree::Store& store_;
  const ZnodeConfig& config_;
  env::Timer timer_{context_.loop, Callback<>::to<&ContainerManager::clean>(this)};
};

}  // namespace quorate::zookeeper
