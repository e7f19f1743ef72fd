#pragma once
// The simulated servers in a simulation of ranges, and the checks that watch them. Also counts range events, as `sim.`
// trace points.
//
// Owned by the run.

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "ranges/sim/checker.h"
#include "ranges/sim/copy_check.h"
#include "ranges/sim/core_checks.h"
#include "ranges/sim/server.h"
#include "testing/runs/run.h"
#include "testing/world/fleet.h"

namespace quorate::ranges::simulated {

/// A replica's pairs, including expired ones. For a transactional range, all records of its keys.
[[nodiscard]] std::vector<Pair> stored_pairs(const RangeStateMachine& state_machine);

class Cluster final : public sim::FleetOf<Server> {
 public:
  Cluster(const sim::RunSettings& settings, ServerOptions options, sim::Random random, sim::RunResult& result);
  ~Cluster() override;

  /// Adds a server without starting it. Its id must be among `members`.
  Server& add_server(std::span<const NodeId> members, bool is_initial_member);

  [[nodiscard]] const sim::RunSettings& settings() const { return settings_; }
  /// The options of the first key space. A second one has the same number of replicas.
  [[nodiscard]] const KeySpaceOptions& options() const { return options_.key_spaces.front(); }
  [[nodiscard]] std::span<const KeySpaceOptions> key_space_options() const { return options_.key_spaces; }
  [[nodiscard]] const TransactionOptions& transaction_options() const { return options_.transactions; }
  void set_clock(sim::Server& server, std::int64_t offset_ms) override;
  [[nodiscard]] bool has_spare_replicas() const override;
  /// The checker, with its clock bounds updated to now.
  [[nodiscard]] Checker& checker(KeySpaceKind kind = KeySpaceKind::raw);
  /// The latest states of the ranges that still exist, in all key spaces. See Checker::present().
  [[nodiscard]] std::vector<const RangeState*> present() const;
  /// True if each key space has a range.
  [[nodiscard]] bool has_first_ranges() const;
  /// If the event says that a node discarded data, schedules a check that a majority still has the keys (RG-6).
  void trace(const TraceEvent& event) override;
  /// Fails the run with the error message `wrong`, unless it is empty.
  void check(const std::string& wrong);
  /// Compares the server's replicas with the history, including their keys.
  void audit(Server& server);
  /// Reports the running servers' data to the checker. A recovery must preserve that data.
  void note_survivors();
  /// Describes all replicas, one per line.
  [[nodiscard]] std::string describe() const;

  /// Called when a range has just split, or done a step of a merge or a move, on the given server.
  std::function<void(Server&)> on_range_changed;
  /// Called when a transactional write is applied for the first time, on any replica.
  std::function<void(const mvcc::Operation&, const Reply&)> on_transactional_write;
  std::function<void(Server&)> on_process_ended;

 private:
  struct Watcher;

  /// After the current event, checks that a majority of the range's voters have its keys (invariant RG-6). If `range`
  /// is none, checks all ranges.
  void check_copies_soon(RangeId range);
  void check_copies(std::uint64_t);
  void on_ended(sim::Server& server) override;
  void on_command_applied(Server& server, const AppliedCommand& applied);
  void count(Server& server, const AppliedCommand& applied, bool is_new);
  void on_configured(Server& server, const RangeStateMachine& state_machine);
  void on_recovered(Server& server, const RangeStateMachine& state_machine);

  const sim::RunSettings& settings_;
  const ServerOptions options_;
  std::array<Checker, 2> checkers_;  ///< by KeySpaceKind
  CoreChecks core_checks_;
  CopyCheck copy_check_{*this};
  std::set<RangeId> unchecked_;     ///< the ranges queued by check_copies_soon()
  std::int64_t min_offset_ms_ = 0;  ///< with `max_offset_ms_`, the bounds of all clock offsets so far
  std::int64_t max_offset_ms_ = 0;
  std::vector<std::unique_ptr<Watcher>> watchers_;
};

}  // namespace quorate::ranges::simulated
