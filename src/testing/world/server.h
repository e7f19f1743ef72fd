#pragma once
// One simulated host with its disk. Its process runs the real node::Node; a subclass provides the records and the
// services.
//
// The host's number is also its member id, and is never reused.
// Owned by the fleet.

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "env/memory/record_store.h"
#include "node/node.h"
#include "testing/world/node_directory.h"
#include "testing/world/node_env.h"

namespace quorate::sim {

class Fleet;

class Server : public node::NodeEvents, public TraceSink {
 public:
  Server(node::ClusterIdentity identity, Fleet& fleet, Random random);
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  /// Starts a new process. On error, no process is left running.
  [[nodiscard]] Status start();
  /// Ends the process, if one runs.
  void end(bool loses_power);

  [[nodiscard]] NodeId id() const { return identity_.self; }
  [[nodiscard]] std::uint32_t number() const { return static_cast<std::uint32_t>(id().value()); }
  /// The server's name, such as "n2".
  [[nodiscard]] std::string name() const { return "n" + std::to_string(number()); }
  [[nodiscard]] bool is_running() const { return env_ != nullptr; }
  /// The current process. It changes at each start and each end.
  [[nodiscard]] Owner process() const { return {number(), incarnations_}; }
  [[nodiscard]] NodeDirectory& directory() { return directory_; }

  /// node(), is_stopping(), begin_graceful_stop() and shut_down() require a running process.
  [[nodiscard]] virtual node::Node& node() const = 0;
  [[nodiscard]] virtual bool is_stopping() const { return node().is_stopping(); }
  /// begin_graceful_stop() and shut_down() are the two steps of a graceful stop. The caller ends the process after
  /// them.
  virtual void begin_graceful_stop() = 0;
  virtual void shut_down() { node().shut_down(); }
  /// Sets the latencies of the storage threads, for this process and later ones.
  virtual void set_engine(const env::MemoryStoreBehaviour& behaviour) = 0;
  /// Destroys the state machine data of a stopped server, but keeps its log.
  virtual void lose_records() = 0;

  // Implementation of node::NodeEvents and TraceSink.
  void on_notice(const node::Notice& notice) override;
  void on_failed(const Error& reason) override;
  void on_removed(std::string_view reason) override;
  void trace(const TraceEvent& event) override;

  ClockBehaviour clock;
  bool is_leaving = false;  ///< the operator has requested this server's removal
  bool is_gone = false;     ///< this server was removed or lost, and never starts again

 protected:
  /// Creates, opens and starts the node of a new process.
  [[nodiscard]] virtual Status open() = 0;
  /// Destroys what open() has created, if anything.
  virtual void close() = 0;

  /// Returns `options` with the identity and the peer link settings filled in.
  [[nodiscard]] node::NodeOptions completed(node::NodeOptions options);
  [[nodiscard]] group::Environment environment(env::RecordStore& records);

  const node::ClusterIdentity identity_;
  Fleet& fleet_;
  Random random_;
  NodeDirectory directory_;
  std::unique_ptr<NodeEnv> env_;  ///< null while no process runs, as is transport_
  std::unique_ptr<env::Transport> transport_;

 private:
  std::uint32_t incarnations_ = 0;
};

/// The peer URL at which the other members reach `member`.
[[nodiscard]] std::string peer_url_of(NodeId member);

}  // namespace quorate::sim
