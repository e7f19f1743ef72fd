#pragma once
// The simulated human operator of the ranges. It issues admin commands (split, merge, move, lead, drain) at random
// moments, and does not wait for them. A few are invalid, and a few are dry runs of unsafe recovery. It also plays two
// scenarios, which run the simulation until they are done. Owned by the run.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "ranges/sim/range_observer.h"

namespace quorate::ranges::simulated {

class Operator {
 public:
  Operator(RangeObserver& ranges, sim::Random random) : ranges_(ranges), random_(random) {}

  /// Issues admin commands for `time` from now.
  void start(Duration time);
  /// Asks `member` to drain `leaving`, and no other node, so that all others can take its replicas.
  void drain(const Server& member, const Server& leaving);
  /// Splits a range while follower A is down, then crashes follower B, which has the split in its log. Restarts A and
  /// then B. For a while, A receives messages only from the range's leader.
  /// The offer of a snapshot makes B apply the split. So in half of the runs, the range moves away from B before B
  /// restarts. B then gets no offer, and must not erase its replica while the child needs the keys.
  void let_voters_miss_split();
  /// Destroys two servers permanently, then runs unsafe recovery on the ranges that have lost their majority.
  void lose_two_servers();
  /// Begins the unsafe recovery of ranges without a leader. Returns what keeps any range from serving, or an empty
  /// text.
  [[nodiscard]] std::string recover_from_rollback();
  /// Merges `range` into its left neighbour, or moves it to other nodes than `host`. Runs the simulation until the
  /// range has left `host`, but for a limited time.
  void take_range_from(RangeId range, const Server& host);
  /// From now on, reads and deletes the replicas that are set aside, every few election timeouts.
  void delete_set_aside(std::uint64_t = 0);

 private:
  void issue_command(std::uint64_t);
  [[nodiscard]] std::optional<AdminCommand> draw_command(const KeySpace& known);
  [[nodiscard]] Step draw_move(const Descriptor& range, const std::vector<NodeView>& nodes);
  /// Asks `requested` to move `range` from `voter` to another server, and runs the simulation for an election timeout.
  void replace_voter(const Descriptor& range, const Server& voter, const Server& requested);
  /// Gives the command the next number, and logs it.
  void log_command(const Server& server, const std::string& text);
  [[nodiscard]] Instant deadline_on(const Server& server) const;
  void send(const Server& server, AdminCommand command, KeySpaceKind kind = KeySpaceKind::raw);
  void on_command_ended(std::uint64_t number, const Status& status);
  void send_invalid_command(const Server& server, KeySpace& key_space);
  void on_invalid_command_ended(std::uint64_t number, const Status& status);
  /// Asks for a dry run of `command`, and checks the plan.
  void request_plan(const Server& server, KeySpace& key_space, RecoverCommand command);
  void on_plan(std::uint64_t number, const Result<RecoveryPlan>& plan);

  RangeObserver& ranges_;
  Cluster& cluster_ = ranges_.cluster();
  sim::Random random_;
  Instant end_;
  std::uint64_t commands_ = 0;
  std::map<std::uint64_t, RecoverCommand> dry_runs_;  ///< by command number
};

}  // namespace quorate::ranges::simulated
