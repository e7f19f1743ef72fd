#pragma once
// The simulated human operator of a cluster with ranges. It issues admin commands (split, merge, move, lead, drain) at
// random moments, and does not wait for them. In some runs it also adds and removes servers, one at a time.
//
// Its functions run the simulation until they are done. A change that never completes is a violation.
// Owned by the run.

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "ranges/sim/cluster.h"
#include "service/members/change_request.h"
#include "service/response.h"

namespace quorate::ranges::simulated {

class Operator {
 public:
  Operator(Cluster& cluster, sim::Random random) : cluster_(cluster), random_(random) {}

  /// Issues admin commands for `time` from now.
  void start(Duration time);
  /// Adds a server, drains and removes one, or replaces one. Once per run, a server may be lost permanently.
  void change_servers();
  /// Splits a range while follower A is down, then crashes follower B, which has the split in its log. Restarts A and
  /// then B. For a while, A receives messages only from the range's leader.
  void let_voters_miss_split();
  /// Destroys two servers permanently, then runs unsafe recovery on the ranges that have lost their majority.
  void lose_two_servers();

 private:
  void issue_command(std::uint64_t);
  [[nodiscard]] std::optional<AdminCommand> draw_command(const KeySpace& known);
  [[nodiscard]] Step draw_move(const Descriptor& range, const std::vector<NodeView>& nodes);
  void send(const Server& server, AdminCommand command, KeySpaceKind kind = KeySpaceKind::raw);
  void on_command_ended(std::uint64_t number, const Status& status);

  /// Wipes the disk of `server` as soon as the cluster can do without it, and starts a new server in its place.
  void replace_server(Server& server);
  [[nodiscard]] bool may_stop(const Server& server);
  void add_server();
  void remove_server(Server& server);
  void lose(Server& server);
  [[nodiscard]] bool can_lose_one() const;
  /// The committed cluster members as seen by `server`; empty during a membership change.
  [[nodiscard]] static std::vector<NodeId> members_at(const Server& server);
  void request_change(const Server& server, const service::MemberChange& change);
  void on_response(std::uint64_t, const service::Response& response);
  /// Calls `attempt` with a random server every election timeout, until it returns true.
  void retry(const std::string& what, const std::function<bool(Server&)>& attempt);

  Cluster& cluster_;
  sim::Random random_;
  Instant end_;
  std::uint64_t commands_ = 0;
  bool has_lost_one_ = false;
};

}  // namespace quorate::ranges::simulated
