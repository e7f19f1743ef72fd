#pragma once
// A simulated server whose process is the daemon without its ports: a node::Node with the cluster's services.
//
// Owned by the cluster.

#include <memory>
#include <optional>
#include <vector>

#include "cluster/start/start_decision.h"
#include "simulator/sim/server.h"

namespace quorate::sim {

/// A product's service without its front end. Simulated clients call it directly.
class Service : public node::Service {
 public:
  [[nodiscard]] health::ServiceReport health() const override { return {}; }
  [[nodiscard]] bool has_pending_requests() const override { return false; }
  virtual void begin_graceful_stop() {}
};

class Daemon : public Server {
 public:
  using Server::Server;

  void begin_graceful_stop() override;
  void shut_down() override;
  void set_engine(const env::MemoryStoreBehaviour& behaviour) override;
  void lose_records() override;

 protected:
  [[nodiscard]] node::Node* find_node() const override { return node_.get(); }
  [[nodiscard]] Status open() override;
  void close() override;

  /// Decides from `facts_`, and opens and starts the node if the plan says so. Returns the last plan. If that is not
  /// final, the caller asks the peers, and calls this function again in a new process.
  [[nodiscard]] Result<cluster::StartPlan> follow_decision();
  /// The options for a node that starts now. Its version and flags may differ from those of the last start.
  [[nodiscard]] virtual node::NodeOptions options_for(const cluster::Opening& opening);

  cluster::StartFacts facts_;

 private:
  /// Creates the node and opens its services, but does not start it.
  [[nodiscard]] Status open_node(node::NodeOptions options);

  env::MemoryStoreBehaviour engine_;
  std::optional<env::MemoryRecordStore> records_;
  std::unique_ptr<node::Node> node_;
  std::vector<Service*> services_;  ///< owned by `node_`
};

}  // namespace quorate::sim
