#pragma once
// Adds the key spaces to the servers of a cluster, and checks every command that their replicas apply. Also counts
// range events, as `sim.` trace points.
//
// Owned by the run.

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "ranges/sim/checker.h"
#include "ranges/sim/copy_check.h"
#include "ranges/sim/erasure_check.h"
#include "ranges/sim/key_space_service.h"
#include "ranges/sim/replica_memory_check.h"
#include "ranges/sim/set_aside_check.h"

namespace quorate::ranges::simulated {

/// A replica's pairs, including expired ones. For a transactional range, all records of its keys.
[[nodiscard]] std::vector<Pair> stored_pairs(const RangeStateMachine& state_machine);

struct ServerOptions {
  std::vector<KeySpaceOptions> key_spaces{};  ///< a raw one, a transactional one, or both in this order
  TransactionOptions transactions{};
};

class RangeObserver final : public sim::ClusterObserver {
 public:
  RangeObserver(Cluster& cluster, ServerOptions options);
  ~RangeObserver() override;

  /// Call it before the servers start. `printer` is null if the run is not printed.
  void observe(sim::CoreChecks& cores, const sim::RunPrinter* printer);

  [[nodiscard]] Cluster& cluster() const { return cluster_; }
  /// The options of the first key space. A second one has the same number of replicas.
  [[nodiscard]] const KeySpaceOptions& options() const { return options_.key_spaces.front(); }
  [[nodiscard]] std::span<const KeySpaceOptions> key_space_options() const { return options_.key_spaces; }
  [[nodiscard]] const TransactionOptions& transaction_options() const { return options_.transactions; }
  [[nodiscard]] bool has_spare_replicas() const override;
  /// The checker, with its clock bounds updated to now.
  [[nodiscard]] Checker& checker(KeySpaceKind kind = KeySpaceKind::raw);
  /// The latest states of the ranges that still exist, in all key spaces. See Checker::present().
  [[nodiscard]] std::vector<const RangeState*> present() const;
  /// True if each key space has a range.
  [[nodiscard]] bool has_first_ranges() const;
  /// If the event says that a node discarded data, schedules a check that a majority still has the keys (RG-6).
  void on_trace(const TraceEvent& event) override;
  void on_process_ended(Server& server) override;
  [[nodiscard]] ErasureCheck& erasure_check() { return erasure_check_; }
  /// Compares the server's replicas with the history, including their keys.
  void audit(Server& server);
  /// Reports the running servers' data to the checker. A recovery must preserve that data.
  void note_survivors();
  /// Describes the server's replicas, one per line.
  [[nodiscard]] std::string describe(const Server& server) const override;

  /// Called when a transactional write is applied for the first time, on any replica.
  std::function<void(const mvcc::Operation&, const Reply&)> on_transactional_write;

 private:
  struct Watcher;

  /// After the current event, checks that a majority of the range's voters have its keys (invariant RG-6). If `range`
  /// is none, checks all ranges.
  void check_copies_soon(RangeId range);
  void check_copies(std::uint64_t);
  void on_command_applied(Server& server, const AppliedCommand& applied);
  /// Checks that the commit timestamp which a leader has chosen is above the safe timestamp of each replica that lacks
  /// the write (TX-2). A client's stale read would rarely fall into that moment. Only `first` has applied it.
  void check_safe_timestamps(const Server& first, const AppliedCommand& applied);
  void count(Server& server, const AppliedCommand& applied, bool is_new);
  void on_configured(Server& server, const RangeStateMachine& state_machine);
  void on_recovered(Server& server, const RangeStateMachine& state_machine);

  Cluster& cluster_;
  const ServerOptions options_;
  std::array<Checker, 2> checkers_;  ///< by KeySpaceKind
  std::optional<ReplicaMemoryCheck> memory_check_;
  std::optional<SetAsideCheck> set_aside_check_;
  CopyCheck copy_check_{cluster_};
  ErasureCheck erasure_check_{cluster_};
  std::set<RangeId> unchecked_;  ///< the ranges queued by check_copies_soon()
  bool is_checking_ = true;      ///< false after a rollback of disks, because the checkers model one history
  std::map<NodeId, std::unique_ptr<Watcher>> watchers_;
};

}  // namespace quorate::ranges::simulated
