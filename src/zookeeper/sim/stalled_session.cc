#include "zookeeper/sim/stalled_session.h"

#include <chrono>
#include <utility>

#include "zookeeper/service/liveness/client_liveness.h"
#include "zookeeper/service/session_timeout.h"
#include "zookeeper/sim/tree_service.h"

namespace quorate::sim {
namespace {

constexpr std::int32_t kStalledTimeoutMs = 3000;
constexpr Duration kStalledTimeout = std::chrono::milliseconds(kStalledTimeoutMs);
constexpr Duration kSampleInterval = std::chrono::seconds(1);

/// Does what zookeeper::Connection does while it does not read.
class StalledSession final : private zookeeper::ZnodeClient {
 public:
  StalledSession(Cluster& cluster, Server& member)
      : cluster_(cluster),
        member_(member),
        process_(member.process()),
        liveness_(cluster.now()),
        connection_(&tree_of(member).connect({.timeout_ms = kStalledTimeoutMs, .password = {}}, {}, *this)) {
    liveness_.set_timeout(kStalledTimeout);
  }
  ~StalledSession() override { close(); }
  StalledSession(const StalledSession&) = delete;
  StalledSession& operator=(const StalledSession&) = delete;

  [[nodiscard]] bool is_connected() const { return connection_ != nullptr && member_.runs(process_.incarnation); }
  [[nodiscard]] bool has_session() const { return has_session_; }
  /// True if the server took the client for dead.
  [[nodiscard]] bool was_given_up() const { return was_given_up_; }

  /// Samples the socket, and lets a second pass.
  void sample(const env::SocketActivity& socket) {
    if (is_connected() && liveness_.on_sample(socket, cluster_.now())) {
      connection_->touch();
    }
    if (is_connected() && liveness_.is_dead(cluster_.now())) {
      was_given_up_ = true;
      close();
    }
    cluster_.run_for(kSampleInterval);
  }

 private:
  void close() {
    if (is_connected()) {
      std::exchange(connection_, nullptr)->close();
    }
  }

  void on_connected(const zookeeper::ZnodeSession& /*session*/) override { has_session_ = true; }
  void on_response(const zookeeper::ZnodeResponse& /*response*/) override {}
  [[nodiscard]] bool accepts_responses() const override { return false; }
  void on_event(const zookeeper::ZnodeEvent& /*event*/) override {}
  void on_closed(zookeeper::DisconnectReason reason) override {
    connection_ = nullptr;
    was_given_up_ = reason == zookeeper::DisconnectReason::session_expired;
  }

  Cluster& cluster_;
  const Server& member_;
  const Owner process_;
  zookeeper::ClientLiveness liveness_;
  bool has_session_ = false;
  bool was_given_up_ = false;
  zookeeper::ZnodeConnection* connection_;
};

}  // namespace

void check_stalled_session(Cluster& cluster, Random random) {
  Server* const member = cluster.any_server(random);
  Server* const leader = cluster.leader_of(TreeService::kGroup);
  if (member == nullptr || leader == nullptr) {
    return;
  }
  // A new leader gives each session its whole timeout again, and without a leader no renewal succeeds.
  const auto is_undisturbed = [&, term = leader->host().status(TreeService::kGroup).term] {
    return cluster.leader_of(TreeService::kGroup) == leader && leader->host().status(TreeService::kGroup).term == term;
  };
  StalledSession session(cluster, *member);
  if (!cluster.run_until(kSampleInterval, [&] { return session.has_session(); })) {
    return;
  }

  env::SocketActivity socket{.has_unread = true, .is_window_closed = random.chance(1, 2), .has_backlog = true};
  const bool can_ping = !socket.is_window_closed && random.chance(1, 2);
  const Duration time_to_live = zookeeper::session_time_to_live(kStalledTimeoutMs);
  const Duration silence = time_to_live + (socket.is_window_closed ? kStalledTimeout : Duration());
  for (const Instant end = cluster.now() + silence + kSampleInterval; cluster.now() < end;) {
    (can_ping ? socket.arrived_bytes : socket.taken_bytes) += 12;
    session.sample(socket);
  }
  if (session.was_given_up() && is_undisturbed()) {
    cluster.fail("ZK-12: a client that was alive lost its session while the server did not read from it");
    return;
  }

  for (const Instant end = cluster.now() + silence + 10 * cluster.election_timeout(); cluster.now() < end;) {
    session.sample(socket);
  }
  if (is_undisturbed()) {
    ++cluster.result().trace_points["sim.znode_stalled_session"];
    cluster.check(tree_of(*leader).stats().sessions == 0 ? "" : "ZK-12: the session of a frozen client did not expire");
  }
}

}  // namespace quorate::sim
