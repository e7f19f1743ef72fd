#pragma once
// The servers of a run of ranges, and the checks that watch them. It counts what the ranges do (`sim.` trace points).
//
// Owned by the run.

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "ranges/sim/checker.h"
#include "ranges/sim/core_checks.h"
#include "ranges/sim/server.h"
#include "testing/runs/data_center.h"

namespace quorate::ranges::simulated {

/// Also those that have expired. Of a transactional range: all records of its keys.
[[nodiscard]] std::vector<Pair> stored_pairs(const RangeMachine& machine);

class Cluster final : public sim::DataCenter, private Server::Listener {
 public:
  static constexpr std::uint32_t kMostServers = 9;

  Cluster(const sim::RunSettings& settings, ServerOptions options, sim::Random random, sim::RunResult& result);
  ~Cluster() override;

  /// The id that the next server gets.
  [[nodiscard]] NodeId next_id() const { return NodeId(servers_.size() + 1); }
  /// Adds a stopped server. It must be among `members`.
  Server& add_server(std::span<const NodeId> members, bool is_founder);
  /// Does nothing if the server runs, or is gone. ErrorCode::corrupt is returned; any other error is a violation.
  [[nodiscard]] Status try_to_start(Server& server);
  void start(Server& server);
  void end(Server& server, bool loses_power);

  [[nodiscard]] Server& server(NodeId id) const { return *servers_[id.value() - 1]; }
  /// The servers that are not gone, and for which `is` holds.
  [[nodiscard]] std::vector<Server*> servers(const std::function<bool(const Server&)>& is = nullptr) const;
  /// A random server that runs and is not paused; null if there is none.
  [[nodiscard]] Server* any_server(sim::Random& random) const;
  /// Of the first key space. A second one has the same number of replicas.
  [[nodiscard]] const KeySpaceOptions& options() const { return options_.key_spaces.front(); }
  [[nodiscard]] std::span<const KeySpaceOptions> key_space_options() const { return options_.key_spaces; }
  [[nodiscard]] const TransactionOptions& transaction_options() const { return options_.transactions; }
  /// Sets the offset of the server's wall clock.
  void set_clock(Server& server, std::int64_t offset_ms);
  /// Its clocks are those of this instant.
  [[nodiscard]] Checker& checker(KeySpaceKind kind = KeySpaceKind::raw);
  /// Checker::present() of all key spaces.
  [[nodiscard]] std::vector<const RangeState*> present() const;
  /// True if each key space has a range.
  [[nodiscard]] bool has_first_ranges() const;
  /// Fails the run unless `wrong` is empty.
  void check(const std::string& wrong);
  /// Compares the server's replicas with the history, including their keys.
  void audit(Server& server);
  /// All replicas, a line each.
  [[nodiscard]] std::string describe() const;

  /// A range has just split, or done a step of a merge or a move, on this server.
  std::function<void(Server&)> on_range_changed;
  /// The first replica has executed an operation of a transaction.
  std::function<void(const mvcc::Operation&, const Reply&)> on_transactional_write;
  /// The server has stopped itself. True if a fault explains it.
  std::function<bool(Server&, const Error&)> is_excused;
  std::function<void(Server&)> on_process_ended;

 private:
  struct Watcher;

  [[nodiscard]] bool runs(sim::Owner process) override;
  void on_stopped(Server& server, const Error& why) override;
  void on_removed(Server& server) override;
  void end_removed(std::uint64_t server);
  void on_executed(Server& server, const Executed& executed);
  void count(Server& server, const Executed& executed, bool is_new);
  void on_configured(Server& server, const RangeMachine& machine);
  void on_recovered(Server& server, const RangeMachine& machine);

  const ServerOptions options_;
  std::array<Checker, 2> checkers_;  ///< by KeySpaceKind
  CoreChecks core_checks_;
  std::int64_t least_offset_ms_ = 0;  ///< of any clock until now; likewise the next
  std::int64_t most_offset_ms_ = 0;
  std::vector<std::unique_ptr<Watcher>> watchers_;
  std::vector<std::unique_ptr<Server>> servers_;
};

}  // namespace quorate::ranges::simulated
