#pragma once
// Keeps the znode /zookeeper/config up to date by proposing writes. config_node_format.h describes its format.
//
// The leader writes the member list. Only a member itself knows its client address. It adds that address to its own
// line if ZnodeConfig::announces_client_address is set, or if other lines have such an address. Every write is
// conditional on the version that was read, so concurrent updates are not lost.
//
// Clients such as Curator read the znode right after they connect, so a server delays its first clients until the znode
// is complete.
//
// This class does nothing without ZnodeConfig::client_address. As in a standalone ZooKeeper, the znode is empty in a
// single-member cluster, unless ZnodeConfig::lists_single_server is set.
// Owned by the group's service, on the loop.

#include <cstdint>
#include <optional>

#include "env/timer.h"
#include "service/engine/request_engine.h"
#include "zookeeper/service/config_node_format.h"
#include "zookeeper/service/znode_config.h"
#include "zookeeper/tree/store.h"

namespace quorate::zookeeper {

class ConfigNode {
 public:
  /// `on_complete` is called when clients no longer need to wait for /zookeeper/config to be complete.
  ConfigNode(service::EngineContext& context, service::RequestEngine& engine, const tree::Store& store,
             const ZnodeConfig& config, Callback<> on_complete)
      : context_(context), engine_(engine), store_(store), config_(config), on_complete_(on_complete) {}

  /// Starts checking the znode. Call it once the service has its replica.
  void start();
  void shut_down() { timer_.cancel(); }
  /// Rechecks the znode early if clients are not admitted yet. Call it when the leader or the members have changed.
  void check();
  /// True if a new client must wait until /zookeeper/config is complete; `on_complete` is then called later. Call it
  /// once the client's session is open, which implies that this server has caught up.
  [[nodiscard]] bool must_client_wait();

 private:
  void compare_after(Duration time) { timer_.arm(context_.clock.now() + time); }
  [[nodiscard]] Ensemble written() const;
  /// True if /zookeeper/config lists all members. If client addresses are in use (needs_addresses()), it must also have
  /// one for every running member.
  [[nodiscard]] bool is_complete() const;
  [[nodiscard]] bool needs_addresses(const Ensemble& ensemble) const;
  void compare(std::uint64_t);
  void on_written(std::uint64_t, const service::Response& response);
  /// The content that should replace `present`. Returns nothing if `present` is correct, or if another member must
  /// write the change.
  [[nodiscard]] std::optional<Ensemble> correct(const Ensemble& present) const;

  service::EngineContext& context_;
  service::RequestEngine& engine_;
  const tree::Store& store_;
  const ZnodeConfig& config_;
  const Callback<> on_complete_;
  /// Schedules the next check of the znode. Not armed while a write is in progress.
  env::Timer timer_{context_.loop, Callback<>::to<&ConfigNode::compare>(this)};
  bool admits_clients_ = config_.client_address.empty();  ///< false while new clients must wait; never reverts to false
  std::optional<Instant> waited_since_;                   ///< when the first client began to wait
};

}  // namespace quorate::zookeeper
