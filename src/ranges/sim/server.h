#pragma once
// One simulated machine with its disk. Its process runs the real node::Node, whose services are one or two key spaces.
//
// The machine's number is also its id as a member. It is never used for another member.
// Owned by the cluster.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "env/memory/record_store.h"
#include "node/node.h"
#include "ranges/service/key_space.h"
#include "ranges/transactions/transactions.h"
#include "testing/runs/data_center.h"
#include "testing/sim/node_directory.h"
#include "testing/sim/node_env.h"

namespace quorate::ranges::simulated {

struct ServerOptions {
  std::vector<KeySpaceOptions> key_spaces{};  ///< a raw one, a transactional one, or both in this order
  TransactionOptions transactions{};
};

class Server {
 public:
  /// Each function is called from within the process, so it must not end the process.
  class Listener {
   public:
    virtual ~Listener() = default;
    virtual void on_stopped(Server& server, const Error& why) = 0;
    virtual void on_removed(Server& server) = 0;
  };

  Server(node::ClusterIdentity identity, ServerOptions options, sim::DataCenter& center, Listener& listener,
         sim::Random random);
  ~Server();
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  /// After an error no process runs.
  [[nodiscard]] Status start();
  /// Ends the process, if one runs.
  void end(bool loses_power);

  [[nodiscard]] NodeId id() const { return identity_.self; }
  [[nodiscard]] std::uint32_t number() const { return static_cast<std::uint32_t>(id().value()); }
  [[nodiscard]] bool is_running() const { return process_ != nullptr; }
  /// The present process. It changes at each start and each end.
  [[nodiscard]] sim::Owner process() const { return {number(), incarnations_}; }
  [[nodiscard]] sim::NodeDirectory& directory() { return directory_; }

  // ---- only while it runs
  [[nodiscard]] node::Node& node() const;
  [[nodiscard]] const std::vector<KeySpace*>& key_spaces() const;
  [[nodiscard]] KeySpace& key_space(KeySpaceKind kind = KeySpaceKind::raw) const;
  [[nodiscard]] Transactions& transactions() const;
  /// Its replicas in all key spaces, ascending.
  [[nodiscard]] std::vector<const RangeMachine*> machines() const;
  /// Null if it has no replica of the range.
  [[nodiscard]] const RangeMachine* machine_of(RangeId range) const;
  /// Nothing if it has no replica of the range.
  [[nodiscard]] std::optional<consensus::CoreStatus> status_of(RangeId range) const;
  void set_engine(const storage::MemoryStoreBehaviour& behaviour);

  sim::ClockBehaviour clock;
  bool is_leaving = false;  ///< the operator has asked for its removal
  bool is_gone = false;     ///< it was removed or lost, and never starts again

 private:
  struct Process;

  [[nodiscard]] node::NodeOptions node_options();

  const node::ClusterIdentity identity_;
  const ServerOptions options_;
  sim::DataCenter& center_;
  Listener& listener_;
  sim::Random random_;
  sim::NodeDirectory directory_;
  storage::MemoryStoreBehaviour engine_;
  std::uint32_t incarnations_ = 0;
  std::unique_ptr<Process> process_;
};

/// The URL at which the members reach this one.
[[nodiscard]] std::string peer_url_of(NodeId member);

}  // namespace quorate::ranges::simulated
