#pragma once
// The servers of a run. The fleet starts and ends their processes. It is a violation if a process fails to start or
// stops unexpectedly. A subclass adds the servers of its service, and the checks on them.
//
// Owned by the run.

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <type_traits>
#include <vector>

#include "testing/world/data_center.h"
#include "testing/world/server.h"

namespace quorate::sim {

class Fleet : public DataCenter {
 public:
  static constexpr std::uint32_t kMaxServers = 9;

  Fleet(Duration election_timeout, Print print, Random random, RunResult& result);

  /// The id that the next server gets.
  [[nodiscard]] NodeId next_id() const { return NodeId(servers_.size() + 1); }
  /// Starts the server, unless it is running or `is_gone`. ErrorCode::corrupt is returned to the caller; any other
  /// error fails the run.
  [[nodiscard]] Status try_to_start(Server& server);
  void start(Server& server);
  void end(Server& server, bool loses_power);

  // Returns the server with this id, cast to `Own`, the concrete class of the servers.
  template <class Own = Server>
  [[nodiscard]] Own& server(NodeId id) const {
    return static_cast<Own&>(*servers_[id.value() - 1]);
  }
  /// The servers that satisfy `is`, excluding removed and lost ones.
  template <class Own = Server>
  [[nodiscard]] std::vector<Own*> servers(const std::function<bool(const std::type_identity_t<Own>&)>& is = {}) const {
    std::vector<Own*> found;
    for (const auto& one : servers_) {
      if (Own& own = static_cast<Own&>(*one); !own.is_gone && (!is || is(own))) {
        found.push_back(&own);
      }
    }
    return found;
  }
  /// A random server that runs and is not paused; null if there is none.
  [[nodiscard]] Server* any_server(Random& random) const;

  /// Sets the offset of the server's wall clock.
  virtual void set_clock(Server& server, std::int64_t offset_ms) { server.clock.wall_offset_ms = offset_ms; }
  /// True if every group of the service can currently tolerate one replica losing its data.
  [[nodiscard]] virtual bool has_spare_replicas() const = 0;

  // ---- called from inside a server's process, so these functions must not destroy that process synchronously
  void on_stopped(Server& server, const Error& reason);
  void on_removed(Server& server);

  /// Called when a server stops itself. Returns true if an injected fault explains the stop.
  std::function<bool(Server&, const Error&)> is_expected_stop;

 protected:
  /// The identity for the next server to be added, whose id must be in `members`. The voters are the first five
  /// members, or the first three if there are fewer than five.
  [[nodiscard]] node::ClusterIdentity next_identity(std::span<const NodeId> members, bool is_initial_member) const;
  virtual void on_ended(Server& server) = 0;

  std::vector<std::unique_ptr<Server>> servers_;  ///< indexed by id - 1

 private:
  [[nodiscard]] bool runs(Owner process) override;
  void end_removed(std::uint64_t server);
};

/// A fleet whose servers have the class `Own`.
template <class Own>
class FleetOf : public Fleet {
 public:
  using Fleet::Fleet;

  [[nodiscard]] Own& server(NodeId id) const { return Fleet::server<Own>(id); }
  [[nodiscard]] std::vector<Own*> servers(const std::function<bool(const Own&)>& is = {}) const {
    return Fleet::servers<Own>(is);
  }
  [[nodiscard]] Own* any_server(Random& random) const { return static_cast<Own*>(Fleet::any_server(random)); }
};

}  // namespace quorate::sim
