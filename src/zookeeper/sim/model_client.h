#pragma once
// A ZooKeeper client that sends the less common operations, one at a time, on a subtree of its own.
//
// It compares each response with a TreeModel (ZK-11), and with its list of persistent watches (ZK-3).
// Owned by the run.

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "simulator/sim/cluster.h"
#include "simulator/world/random.h"
#include "zookeeper/service/connection_interface.h"
#include "zookeeper/sim/tree_model.h"

namespace quorate::sim {

class ZnodeModelClient final : private zookeeper::ZnodeClient {
 public:
  ZnodeModelClient(Cluster& cluster, bool has_mixed_flags, Random random)
      : cluster_(cluster), random_(random), model_(has_mixed_flags) {}

  void start() { act(0); }
  /// Closes the connection, and never connects again.
  void stop();
  void on_process_ended(std::uint32_t node) { connection_ = node == node_ ? nullptr : connection_; }

 private:
  void act(std::uint64_t);
  void disconnect();
  [[nodiscard]] TreeModel::Request draw_request();
  [[nodiscard]] TreeModel::Step draw_step(zookeeper::tree::Operation operation);
  void allow_expiry();
  void settle_lost_request();
  void check_watch_response(const TreeModel::Step& step, zookeeper::tree::ErrorCode error);

  // zookeeper::ZnodeClient
  void on_connected(const zookeeper::ZnodeSession& session) override;
  void on_response(const zookeeper::ZnodeResponse& response) override;
  [[nodiscard]] bool accepts_responses() const override { return true; }
  void on_event(const zookeeper::ZnodeEvent& event) override;
  void on_closed(zookeeper::DisconnectReason reason) override;

  Cluster& cluster_;
  Random random_;
  TreeModel model_;
  bool is_stopped_ = false;
  zookeeper::ZnodeConnection* connection_ = nullptr;
  std::uint32_t node_ = 0;
  bool is_connected_ = false;  ///< valid only while there is a connection
  zookeeper::ZnodeSession session_;
  bool has_closed_session_ = false;  ///< closeSession was acknowledged, so resuming the session must fail
  Instant waiting_since_;
  /// Outlives its connection, because it may be applied until the session is resumed or has ended.
  std::optional<TreeModel::Request> pending_;
  std::set<std::string> watched_;  ///< the paths with a persistent watch on this connection
};

}  // namespace quorate::sim
