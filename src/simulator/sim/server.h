#pragma once
// One simulated host with its disk. Its process runs the real node::Node. A subclass is the program around that node:
// the daemon (daemon.h), or a program that embeds the library.
//
// An impostor is a process with the server's identity but an empty directory (F-D11).
// No check observes an impostor, and the server counts as down while one runs.
//
// Invariant: a server has at most one process at a time, impostors included.
// Owned by the cluster.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "env/memory/record_store.h"
#include "env/memory/run_length_compressor.h"
#include "node/node.h"
#include "simulator/world/node_directory.h"
#include "simulator/world/node_env.h"

namespace quorate::sim {

class Cluster;

class Server : public node::NodeEvents, public TraceSink {
 public:
  /// A server without an identity gets one when it joins. Cluster::add() calls this.
  Server(Cluster& cluster, Random random, std::optional<cluster::ClusterIdentity> identity);
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  /// The host's number, from 1. It is also the member id, unless the servers find each other through a server list.
  [[nodiscard]] std::uint32_t number() const { return number_; }
  /// The host's name, such as "n2".
  [[nodiscard]] std::string name() const { return "n" + std::to_string(number_); }
  /// The member id; none if the disk has no identity.
  [[nodiscard]] NodeId id() const { return identity_ ? identity_->self : NodeId(); }
  [[nodiscard]] NodeDirectory& directory() { return *directory_; }
  [[nodiscard]] Disk& disk() { return *directory_->disk; }
  /// The current process. It changes at each start and each end.
  [[nodiscard]] Owner process() const { return {number_, incarnations_}; }
  /// True if this incarnation is the current process, which may be an impostor.
  [[nodiscard]] bool runs(std::uint32_t incarnation) const { return env_ != nullptr && incarnation == incarnations_; }
  [[nodiscard]] bool is_running() const { return env_ != nullptr && !has_impostor(); }
  /// True if the server is running and has opened its node. A server that is still joining has not.
  [[nodiscard]] bool is_member() const { return is_running() && find_node() != nullptr; }
  [[nodiscard]] bool has_impostor() const { return impostor_ != nullptr; }
  /// False for an impostor and for a copy, whose replicas the checks must not see.
  [[nodiscard]] bool is_observed() const { return !has_impostor() && !is_copy; }
  /// True if this member has a link to the last process that `other` has started.
  [[nodiscard]] bool is_linked_to(const Server& other) const;

  // ---- only while is_member()
  [[nodiscard]] node::Node& node() const { return *find_node(); }
  [[nodiscard]] group::Host& host() const { return node().host(); }
  /// The time on this server's clock.
  [[nodiscard]] Instant now() const { return env_->now(); }
  /// The service with this name; null if the node has none.
  [[nodiscard]] node::Service* find_service(std::string_view service_name) const;
  /// The two steps of a graceful stop. The caller ends the process after them.
  virtual void begin_graceful_stop() = 0;
  virtual void shut_down() {}

  /// Sets the latencies of the storage threads, for this process and later ones.
  virtual void set_engine(const env::MemoryStoreBehaviour& behaviour) = 0;

  /// Takes a snapshot of the disk. The result rolls the disk back to it, once, while no process runs.
  [[nodiscard]] virtual std::function<void()> snapshot_disk();

  // ---- only while no process runs
  /// Does what `quorate member rejoin` does.
  void end_quarantine();
  /// Destroys the data of the state machines, but keeps the log.
  virtual void lose_records() = 0;
  [[nodiscard]] NodeDirectory new_directory();
  [[nodiscard]] NodeDirectory copy_directory();
  /// Replaces the disk with a snapshot of the disk of `other`, which may be running.
  virtual void copy_disk_of(Server& other);
  /// Starts an impostor on `directory`. It runs until end_impostor(), unless it cannot start.
  void begin_impostor(NodeDirectory directory);
  void end_impostor();

  // node::NodeEvents and TraceSink
  void on_notice(const node::Notice& notice) override;
  void on_failed(const Error& reason) override;
  void on_must_restart(const Error& reason) override;
  void on_removed(std::string_view reason) override;
  void trace(const TraceEvent& event) override;

  ClockBehaviour clock;
  Instant paused_until;  ///< the events of this host wait until then (F-P3)
  /// If set, the host runs for `run`, then pauses for `pause`, and so on.
  struct Starvation {
    Duration pause{};
    Duration run{};
  } starvation;
  bool has_stopped = false;          ///< the node has stopped itself, and its process has not ended yet
  bool has_checked_cores = true;     ///< false while the process belongs to another cluster, whose ids may be ours too
  bool may_have_tombstones = false;  ///< a group may have left this server, so its replica may start with a loss
  bool is_leaving = false;           ///< the operator has requested this server's removal
  bool is_gone = false;              ///< removed, lost or not in use; it does not start
  bool is_forced = false;            ///< a daemon starts as with --force-new-cluster
  bool is_copy = false;              ///< runs on a copy of another server's disk. Clients and faults ignore it
  std::string last_error;            ///< of a copy: the last error with which it stopped or failed to start
  /// A fault has damaged its disk, and it was not yet repaired when it was last seen. It may have finished since.
  bool is_in_repair = false;

 protected:
  /// The node of the current process; null if there is none.
  [[nodiscard]] virtual node::Node* find_node() const = 0;
  /// Starts the program in a new process.
  [[nodiscard]] virtual Status open() = 0;
  /// Destroys what open() has created, if anything.
  virtual void close() = 0;

  /// Closes the program and cancels its pending events, but does not restart it. For use inside open().
  void renew_process();
  /// The directory of the current process.
  [[nodiscard]] NodeDirectory& active_directory() { return has_impostor() ? *impostor_ : *directory_; }
  /// Counts a start in the active directory, and returns how the new node identifies itself to its peers.
  [[nodiscard]] peer::ProcessInstance next_instance();
  [[nodiscard]] group::Environment environment(env::RecordStore& records);

  Cluster& cluster_;
  Random random_;
  std::optional<cluster::ClusterIdentity> identity_;  ///< treated as a part of the disk
  std::unique_ptr<NodeDirectory> directory_;
  std::unique_ptr<NodeEnv> env_;  ///< null while no process runs, as is transport_
  std::unique_ptr<env::Transport> transport_;

 private:
  friend class Cluster;  // calls start() and end(), and tells the checks

  /// On error, no process is left running.
  [[nodiscard]] Status start();
  void end(bool loses_power);
  void begin_process();

  const std::uint32_t number_;
  std::uint32_t incarnations_ = 0;  ///< incremented at every start and every end
  std::unique_ptr<NodeDirectory> impostor_;
  std::vector<std::unique_ptr<NodeDirectory>> former_directories_;  ///< events may still refer to them
  peer::ProcessInstance instance_;
  std::optional<env::RunLengthCompressor> compressor_;  ///< lives as long as env_
};

/// The peer URL of the host with this number.
[[nodiscard]] std::string peer_url_of(std::uint64_t host);
/// A member's name in logs: "n2", or the first digits of an id that is not a host's number.
[[nodiscard]] std::string short_name_of(NodeId member);

}  // namespace quorate::sim
