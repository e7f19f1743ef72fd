#pragma once
// A simulated server whose services are one or two key spaces.
//
// Owned by the cluster.

#include <memory>
#include <optional>
#include <vector>

#include "env/memory/record_store.h"
#include "node/node.h"
#include "ranges/service/key_space.h"
#include "ranges/transactions/transactions.h"
#include "testing/sim/node_settings.h"
#include "testing/world/server.h"

namespace quorate::ranges::simulated {

struct ServerOptions {
  std::vector<KeySpaceOptions> key_spaces{};  ///< a raw one, a transactional one, or both in this order
  TransactionOptions transactions{};
};

class Server final : public sim::Server {
 public:
  /// `settings` must outlive the server.
  Server(node::ClusterIdentity identity, const sim::NodeSettings& settings, ServerOptions options, sim::Fleet& fleet,
         sim::Random random);
  ~Server() override;

  void set_engine(const env::MemoryStoreBehaviour& behaviour) override;
  void lose_records() override;
  [[nodiscard]] bool has_lost_records() const { return has_lost_records_; }

  // ---- only while it runs
  [[nodiscard]] node::Node& node() const override;
  void begin_graceful_stop() override;
  [[nodiscard]] const std::vector<KeySpace*>& key_spaces() const;
  [[nodiscard]] KeySpace& key_space(KeySpaceKind kind = KeySpaceKind::raw) const;
  [[nodiscard]] Transactions& transactions() const;
  /// The server's replicas in all key spaces, sorted by range id.
  [[nodiscard]] std::vector<const RangeStateMachine*> state_machines() const;
  /// Null if the server has no replica of the range.
  [[nodiscard]] const RangeStateMachine* state_machine_of(RangeId range) const;
  /// Returns nullopt if the server has no replica of the range.
  [[nodiscard]] std::optional<consensus::CoreStatus> status_of(RangeId range) const;

 private:
  struct Process;

  [[nodiscard]] Status open() override;
  void close() override;

  const sim::NodeSettings& settings_;
  const ServerOptions options_;
  env::MemoryStoreBehaviour engine_;
  std::unique_ptr<Process> process_;
  bool has_lost_records_ = false;
};

}  // namespace quorate::ranges::simulated
