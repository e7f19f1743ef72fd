#pragma once
// A simulated ZooKeeper client. Like the real client, it sends pings, drops a silent connection, resumes its session on
// another server, and restores its watches.
//
// It checks its observations against the invariants in workload.h. Owned by the run.

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "simulator/sim/cluster.h"
#include "simulator/world/random.h"
#include "zookeeper/service/znode_service.h"
#include "zookeeper/sim/watcher.h"

namespace quorate::sim {

/// The combined observations of all clients in a run.
struct ZnodeHistory {
  std::int64_t newest_zxid = 0;
  /// The creation zxid of each sequential node, by its sequence number.
  std::map<std::int64_t, std::int64_t> zxid_of_number;
};

class ZnodeTestClient final : public zookeeper::ZnodeClient {
 public:
  struct Dependencies {
    Cluster& cluster;
    ZnodeHistory& history;
    /// Reports a violation. `invariant` is its name, such as "ZK-1".
    std::function<void(std::string_view invariant, const std::string& what)> fail;
    /// Called when the client has acquired the lock.
    std::function<void(const ZnodeTestClient& holder)> on_lock;
  };

  ZnodeTestClient(Dependencies deps, std::uint32_t number, Random random);

  void start() { wait(Duration()); }
  /// Switches to calm mode: from now on the client never pauses, and it writes often, even while it holds the lock.
  void calm_down();
  /// Closes the connection, and never connects again.
  void stop();
  /// Call it when a server process has ended. Drops the connection if it was to that server.
  void on_process_ended(std::uint32_t node);

  [[nodiscard]] bool believes_in_lock() const;
  [[nodiscard]] std::uint32_t number() const { return number_; }
  /// The number of acknowledged writes to the client's own znode.
  [[nodiscard]] std::uint64_t acknowledged() const { return acknowledged_; }
  [[nodiscard]] std::uint64_t completed() const { return completed_; }
  [[nodiscard]] std::uint64_t sessions_lost() const { return sessions_lost_; }
  [[nodiscard]] std::uint64_t events() const { return events_; }
  /// The number of responses received from read-only servers.
  [[nodiscard]] std::uint64_t read_only() const { return read_only_; }
  [[nodiscard]] std::uint64_t locks() const { return locks_; }

  // zookeeper::ZnodeClient
  void on_connected(const zookeeper::ZnodeSession& session) override;
  void on_response(const zookeeper::ZnodeResponse& response) override;
  [[nodiscard]] bool accepts_responses() const override { return !is_slow_; }
  void on_event(const zookeeper::ZnodeEvent& event) override;
  void on_closed(zookeeper::DisconnectReason reason) override;

 private:
  enum class Purpose : std::uint8_t {
    own_node,  ///< reads the client's own node, to learn which writes succeeded before it reconnected
    create_own,
    set_own,
    get_own,
    sync,
    number,  ///< creates a sequential node
    pair,    ///< creates two ephemeral nodes in one multi
    pairs,
    watched,  ///< a request from the ZnodeWatcher
    lock,
    unlock,
    lock_owner,
    guarded,  ///< tries to write to a node whose ACL forbids it
    other,
  };

  struct Request {
    Purpose what = Purpose::other;
    std::int64_t newest_zxid = 0;  ///< the highest zxid that any client had seen when the request was sent
  };

  void wait(Duration time);
  void act(std::uint64_t generation);
  void connect();
  void disconnect();
  void send_request(Purpose what, zookeeper::tree::Operation operation, std::string body);
  void do_something();
  /// Sends a write whose result depends on the leader's settings (tree::LeaderFlags).
  void write_by_flags();
  void make_flags_matter();
  void on_own_node(const zookeeper::ZnodeResponse& response);
  void on_number(const zookeeper::ZnodeResponse& response);
  void on_pairs(const zookeeper::ZnodeResponse& response);
  void on_lock_owner(const zookeeper::ZnodeResponse& response);
  void check_zxid(std::int64_t zxid);
  void check_watches(const std::string& wrong);
  void take_lock();
  void fail(std::string_view invariant, const std::string& what);
  [[nodiscard]] Instant now() const { return deps_.cluster.now(); }
  [[nodiscard]] bool is_heard() const { return now() - heard_ <= timeout_ * 2 / 3; }
  [[nodiscard]] std::string own_path() const { return "/c" + std::to_string(number_); }

  Dependencies deps_;
  const std::uint32_t number_;
  Random random_;
  const std::chrono::milliseconds timeout_;
  /// Incremented whenever act() is scheduled, so that earlier scheduled calls are ignored.
  std::uint64_t generation_ = 0;
  bool is_calm_ = false;
  bool is_stopped_ = false;

  zookeeper::ZnodeConnection* connection_ = nullptr;
  std::uint32_t node_ = 0;
  bool is_connected_ = false;
  bool is_deaf_ = false;       ///< simulates a failing connection: messages from the server are dropped
  bool is_read_only_ = false;  ///< the server has no leader
  bool is_slow_ = false;       ///< the client has briefly stopped reading responses
  zookeeper::ZnodeSession session_;
  Instant heard_;       ///< when the connection began or last received something
  Instant last_heard_;  ///< when a server that is not read-only last sent something
  Instant sent_;
  std::deque<Request> requested_;
  std::int64_t zxid_ = 0;        ///< the zxid of the last response
  std::int64_t event_zxid_ = 0;  ///< the zxid of the last event on this connection

  // The data of the client's own node is the number of writes to it, which is also the node's version.
  bool has_own_node_ = false;
  bool knows_own_node_ = false;
  std::int32_t written_ = 0;    ///< number of acknowledged writes
  std::int32_t submitted_ = 0;  ///< number of writes that may have been applied

  ZnodeWatcher watcher_;
  bool has_lock_ = false;
  bool knows_lock_ = false;  ///< false after a reconnection, until the client has re-read the lock's owner
  std::uint64_t acknowledged_ = 0;
  std::uint64_t completed_ = 0;
  std::uint64_t sessions_lost_ = 0;
  std::uint64_t events_ = 0;
  std::uint64_t read_only_ = 0;
  std::uint64_t locks_ = 0;
};

}  // namespace quorate::sim
