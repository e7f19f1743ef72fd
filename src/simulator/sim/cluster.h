#pragma once
// The simulated cluster: servers that run the real node::Node, the network between them, and virtual time. Every
// product, the library and the lessons run on this class.
//
// Nothing happens between events, and the seed determines everything. Events of a paused host wait. Events of a dead
// process are skipped. It is a violation if a process fails to start, or stops without an injected fault. The first
// violation ends the run.
// Owned by the run.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "simulator/sim/daemon.h"
#include "simulator/sim/narrator.h"
#include "simulator/sim/node_mix.h"
#include "simulator/world/network.h"
#include "simulator/world/run_result.h"

namespace quorate::sim {

class CoreChecks;
class CoreObserver;

/// A client that only holds a connection to one member, as a watcher does.
class IdleClient {
 public:
  virtual ~IdleClient() = default;

  [[nodiscard]] virtual GroupId group() const = 0;
  [[nodiscard]] virtual bool is_connected() const = 0;
  virtual void keep_alive() = 0;
};

/// The interface between a product and the cluster with its faults.
class ClusterObserver {
 public:
  virtual ~ClusterObserver() = default;

  /// The outcomes of all requests to this server are now unknown.
  virtual void on_process_ended(Server& /*server*/) {}
  virtual void on_trace(const TraceEvent& /*event*/) {}
  /// True if the product can currently tolerate that any one server loses its data.
  [[nodiscard]] virtual bool has_spare_replicas() const { return true; }
  /// The groups that no service keeps in sync with the cluster's membership, so that a fault may change their members.
  [[nodiscard]] virtual std::vector<GroupId> independent_groups() const { return {}; }
  /// Begins a backup from this member, for Fault::take_backup. `choice` is a random number. Returns false if it cannot.
  virtual bool take_backup(Server& /*server*/, std::uint64_t /*choice*/) { return false; }
  /// Blocking: causes one election after another, as a lasting fault, and checks what the product promises meanwhile.
  virtual void repeat_elections(Random /*random*/) {}
  /// Blocking. Null if the product's service does not know the connections of its clients.
  [[nodiscard]] virtual std::unique_ptr<IdleClient> connect_idle_client(Server& /*member*/) { return nullptr; }
  /// Changes the product's groups for `time` from now, so that a rollback of disks can undo that.
  virtual void reorganize(Duration /*time*/) {}
  /// Blocking. Writes only to one placed group of which `host` has a replica, and returns that group; none if it
  /// cannot.
  virtual GroupId write_to_placed_group(const Server& /*host*/) { return {}; }
  /// Blocking. Tries to make the replica of that group obsolete, while `host` is down.
  virtual void take_placed_group(GroupId /*group*/, const Server& /*host*/) {}
  /// Called at intervals after a rollback of disks. Does what the product's runbook asks for. Returns what is still
  /// wrong, or an empty text.
  [[nodiscard]] virtual std::string recover_from_rollback() { return {}; }
  /// The product's state on this member, for a violation report.
  [[nodiscard]] virtual std::string describe(const Server& /*server*/) const { return {}; }
};

class Cluster final : public TraceSink {
 public:
  using ServiceMaker = std::function<std::unique_ptr<Service>(Server&, node::Node&)>;
  template <class Own>
  using Predicate = std::function<bool(const std::type_identity_t<Own>&)>;

  /// Records faults, trace points and the first violation in `result`, which must outlive this.
  Cluster(NodeSettings settings, Random random, RunResult& result);
  ~Cluster() override;

  // ---- set-up, before any server starts
  std::vector<ServiceMaker> services;       ///< each daemon runs these, in this order
  std::vector<ClusterObserver*> observers;  ///< not owned
  std::unique_ptr<Narrator> narrator;       ///< null: the run prints nothing
  /// From now on, checks the invariants of all consensus cores at every step.
  CoreChecks& check_cores();
  /// Only after check_cores().
  [[nodiscard]] CoreChecks& core_checks() const { return *core_checks_; }
  /// Ends the checks of the cores and the products, which assume that disks forget nothing. From now on `successor`
  /// observes the cores, and only fail_always() records violations.
  void end_checks(CoreObserver* successor);
  /// Destroys all servers. Call it before destroying anything that their processes refer to.
  void remove_servers() { servers_.clear(); }

  // ---- servers
  /// Adds a stopped server on the next host. `arguments` follow the cluster and the random stream in Own's constructor.
  template <class Own, class... Arguments>
  Own& add(Arguments&&... arguments) {
    auto server = std::make_unique<Own>(*this, random_.split("server"), std::forward<Arguments>(arguments)...);
    return static_cast<Own&>(*servers_.emplace_back(std::move(server)));
  }
  /// Adds NodeSettings::node_count stopped daemons, as the initial members.
  void add_initial_daemons();
  /// The number of hosts, including unused ones.
  [[nodiscard]] std::uint32_t host_count() const { return static_cast<std::uint32_t>(servers_.size()); }
  [[nodiscard]] NodeId next_id() const { return NodeId(host_count() + 1); }
  /// The identity of the next server to be added, whose id must be in `members`.
  [[nodiscard]] cluster::ClusterIdentity next_identity(std::span<const NodeId> members, bool is_initial_member) const;
  /// The ids 1 to NodeSettings::node_count.
  [[nodiscard]] std::vector<NodeId> initial_members() const;

  /// Starts the server, unless it is running or `is_gone`. ErrorCode::corrupt is returned to the caller; any other
  /// error fails the run.
  [[nodiscard]] Status try_to_start(Server& server);
  void start(Server& server);
  void start_all();
  /// Ends the server's process, if one runs.
  void end(Server& server, bool loses_power);
  /// Switches the server off permanently.
  void lose(Server& server);

  /// The server on this host. `Own` is its concrete class.
  template <class Own = Server>
  [[nodiscard]] Own& server(std::uint64_t host) const {
    return static_cast<Own&>(*servers_[host - 1]);
  }
  /// The server on which this member runs or has run. Without a server list, a member's id is its host's number.
  template <class Own = Server>
  [[nodiscard]] Own& server(NodeId member) const {
    return server<Own>(member.value() <= host_count() ? member.value() : hosts_of_members_.at(member));
  }
  /// The servers that satisfy `is`, except copies and those that are gone.
  template <class Own = Server>
  [[nodiscard]] std::vector<Own*> servers(const Predicate<Own>& is = {}) const {
    std::vector<Own*> found;
    for (const auto& one : servers_) {
      if (Own& own = static_cast<Own&>(*one); !own.is_gone && !own.is_copy && (!is || is(own))) {
        found.push_back(&own);
      }
    }
    return found;
  }
  [[nodiscard]] std::vector<Server*> members() const { return servers(&Server::is_member); }
  /// One of servers(is), at random; null if there is none.
  template <class Own = Server>
  [[nodiscard]] Own* any(Random& random, const Predicate<Own>& is = {}) const {
    const std::vector<Own*> found = servers<Own>(is);
    return found.empty() ? nullptr : found[random.between(0, found.size() - 1)];
  }
  /// A random member that is not paused; null if there is none.
  template <class Own = Server>
  [[nodiscard]] Own* any_server(Random& random) const {
    return any<Own>(random, [this](const Server& one) { return one.is_member() && !is_paused(one); });
  }
  /// The server that has this member id; null if there is none.
  [[nodiscard]] Server* find_member(NodeId member) const;
  /// The first member that believes that it leads `group`; null if there is none.
  [[nodiscard]] Server* leader_of(GroupId group) const;
  [[nodiscard]] bool is_paused(const Server& server) const { return server.paused_until > now(); }
  /// Sets the offset of the server's wall clock.
  void set_clock(Server& server, std::int64_t offset_ms);
  /// The lowest and the highest offset that any wall clock has had, in milliseconds.
  [[nodiscard]] std::pair<std::int64_t, std::int64_t> clock_offsets() const { return clock_offsets_; }
  /// Describes each server in one line.
  [[nodiscard]] std::string describe() const;

  // ---- time
  /// Runs events until `done` holds, a violation is found or `time` has passed. True if `done` holds.
  bool run_until(Duration time, const std::function<bool()>& done);
  void run_for(Duration time) {
    run_until(time, [] { return false; });
  }
  /// Repeats `attempt` after each `pause` until it succeeds. If that takes longer than all faults of a run can last,
  /// reports that the operator cannot do `what`.
  void retry(const std::string& what, Duration pause, const std::function<bool()>& attempt);
  void schedule(Duration delay, Callback<> action) { queue_.schedule(now() + delay, Owner{}, action); }
  [[nodiscard]] Instant now() const { return queue_.now(); }
  [[nodiscard]] Duration election_timeout() const { return settings_.core.election_timeout; }

  // ---- the result
  /// True if log_event() prints.
  [[nodiscard]] bool is_verbose() const { return narrator != nullptr; }
  void log_event(const std::string& what) const;
  /// See Narrator::say_detail().
  void log_detail(const std::string& what) const;
  /// Records a violation. The text before its first colon names the checker.
  void fail(const std::string& violation);
  /// Like fail(), but also after end_checks(): for I-24, and for nodes that fail.
  void fail_always(const std::string& violation);
  /// Like fail(), but does nothing if `violation` is empty.
  void check(const std::string& violation);
  [[nodiscard]] bool has_failed() const { return !result_.violation.empty(); }
  void trace(const TraceEvent& event) override;
  /// Adds a value to RunResult::trace_hash.
  void add_to_hash(std::uint64_t value) { hasher_.add(value); }
  /// Writes the number and the hash of all events, and the simulated time, into the result.
  void record_event_totals();

  // ---- called from inside a server's process, so these functions never destroy that process synchronously
  /// Lets server(NodeId) find this server under its present id.
  void note_identity(const Server& server);
  void on_stopped(Server& server, const Error& reason);
  void on_removed(Server& server);
  void on_must_restart(Server& server, const Error& reason);
  /// Set by the fault injector. Returns true if an injected fault explains why the server has stopped itself.
  std::function<bool(Server&, const Error&)> is_expected_stop = [](Server&, const Error&) { return false; };
  /// Set by the fault injector. Products call it after a step at which a fault may well expose a bug.
  std::function<void(const Server&)> on_critical_step = [](const Server&) {};

  [[nodiscard]] const NodeSettings& settings() const { return settings_; }
  [[nodiscard]] NodeMix& mix() { return mix_; }
  /// A factory like `factory`, whose cores are checked if check_cores() was called.
  [[nodiscard]] consensus::CoreFactory observed(const consensus::CoreFactory& factory) const;
  [[nodiscard]] RunResult& result() { return result_; }
  [[nodiscard]] EventQueue& queue() { return queue_; }
  [[nodiscard]] Network& network() { return network_; }

 private:
  void handle_event(const Event& event);
  void end_removed(std::uint64_t host);
  void restart(std::uint64_t host);

  const NodeSettings settings_;
  Random random_;
  RunResult& result_;
  EventQueue queue_;
  Network network_;
  NodeMix mix_;
  std::unique_ptr<CoreChecks> core_checks_;
  std::pair<std::int64_t, std::int64_t> clock_offsets_;
  std::uint64_t events_at_once_ = 0;  ///< events since virtual time last advanced
  bool have_checks_ended_ = false;
  Hasher hasher_;
  std::vector<std::unique_ptr<Server>> servers_;  ///< indexed by host - 1
  std::map<NodeId, std::uint32_t> hosts_of_members_;
};

/// The groups of a member that are not ranges, in ascending order.
[[nodiscard]] std::vector<GroupId> permanent_groups(const Server& member);

}  // namespace quorate::sim
