#pragma once
// One simulated machine with its disk. Its process runs the real node::Node; a subclass brings the records and the
// services.
//
// The machine's number is also its id as a member. It is never used for another member.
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

  /// After an error no process runs.
  [[nodiscard]] Status start();
  /// Ends the process, if one runs.
  void end(bool loses_power);

  [[nodiscard]] NodeId id() const { return identity_.self; }
  [[nodiscard]] std::uint32_t number() const { return static_cast<std::uint32_t>(id().value()); }
  /// "n2".
  [[nodiscard]] std::string name() const { return "n" + std::to_string(number()); }
  [[nodiscard]] bool is_running() const { return env_ != nullptr; }
  /// The present process. It changes at each start and each end.
  [[nodiscard]] Owner process() const { return {number(), incarnations_}; }
  [[nodiscard]] NodeDirectory& directory() { return directory_; }

  /// Only while it runs; likewise the next three.
  [[nodiscard]] virtual node::Node& node() const = 0;
  [[nodiscard]] virtual bool is_stopping() const { return node().is_stopping(); }
  /// The two steps of an orderly stop. The process ends after them.
  virtual void begin_graceful_stop() = 0;
  virtual void shut_down() { node().shut_down(); }
  /// Sets the delays of the threads that keep the state, for this process and later ones.
  virtual void set_engine(const env::MemoryStoreBehaviour& behaviour) = 0;
  /// Destroys the state of a stopped server, but not its log.
  virtual void lose_records() = 0;

  // node::NodeEvents, TraceSink
  void on_notice(const node::Notice& notice) override;
  void on_failed(const Error& reason) override;
  void on_removed(std::string_view reason) override;
  void trace(const TraceEvent& event) override;

  ClockBehaviour clock;
  bool is_leaving = false;  ///< the operator has asked for its removal
  bool is_gone = false;     ///< it was removed or lost, and never starts again

 protected:
  /// Makes, opens and starts the node of a new process.
  [[nodiscard]] virtual Status open() = 0;
  /// Destroys what open() has made, if anything.
  virtual void close() = 0;

  /// Adds the identity and the fields of the links.
  [[nodiscard]] node::NodeOptions completed(node::NodeOptions options);
  [[nodiscard]] group::Environment environment(env::RecordStore& records);

  const node::ClusterIdentity identity_;
  Fleet& fleet_;
  Random random_;
  NodeDirectory directory_;
  std::unique_ptr<NodeEnv> env_;  ///< null: no process runs; likewise the next
  std::unique_ptr<env::Transport> transport_;

 private:
  std::uint32_t incarnations_ = 0;
};

/// The URL at which the members reach this one.
[[nodiscard]] std::string peer_url_of(NodeId member);

}  // namespace quorate::sim
