#pragma once
// Applies the committed entries of one replica, in order and once each.
//
// Invariants:
// 1. Nothing above committed() is applied.
// 2. An entry that must wait is retried before any later entry. Waiting never blocks the loop.
// 3. A loop iteration applies at most one slice, limited in entries, bytes and work: neither a long catch-up nor one
//    large entry delays heartbeats. If several replicas on a node have a backlog, they divide one slice's work budget
//    among them. Replicas of ranges are served in rotation instead: see apply_time_budget.h.
// 4. Payloads come from the log's cache. Missing ones are first read from the disk into it.
// 5. Nothing is applied while the engine is saturated, so a backlog waits in the log and not in memory.
// Owned by the replica's runtime, on the node's loop. After a wait it calls `resume`, and the runtime calls run()
// again.

#include <algorithm>
#include <vector>

#include "base/callback.h"
#include "base/ids.h"
#include "consensus/contract/entry.h"
#include "env/timer.h"
#include "group/host_context.h"
#include "group/replica/proposal_queue.h"
#include "group/replica/replica_limits.h"
#include "group/replica/state_views.h"
#include "group/state_machine/state_machine.h"
#include "wal/log.h"

namespace quorate::group {

/// The amount of work that one apply slice may do. Work is counted in units rather than timed, so that simulator runs
/// are deterministic. The number of units is adjusted from the measured duration of earlier slices.
class SliceWork {
 public:
  SliceWork(std::uint64_t units, Duration time) : units_(units), time_(time) {}
  [[nodiscard]] std::uint64_t units() const { return units_; }
  /// The units of work for one replica, if `replicas` replicas share the slice.
  [[nodiscard]] std::uint64_t share_of(std::uint64_t replicas) const;
  /// `waited`: the time that the loop spent on other work while this slice was due. The next slice may take as long, up
  /// to four times its usual duration. Otherwise a flood of reads would leave little time for applying.
  void on_slice(std::uint64_t used, Duration took, std::uint64_t replicas = 1, Duration waited = {});

 private:
  static constexpr std::uint64_t kMinUnits = 64;

  std::uint64_t units_;
  Duration time_;
};

class Applier {
 public:
  Applier(GroupId group, HostContext& node, const ReplicaLimits& limits, StateMachine& state_machine,
          ProposalQueue& proposals, LogIndex applied, Callback<> resume);
  ~Applier() { stop(); }
  Applier(const Applier&) = delete;
  Applier& operator=(const Applier&) = delete;

  /// Advances the commit index to `up_to`. If many entries are then waiting, applying them is postponed to the next
  /// loop iteration (ReplicaLimits::postponed_entries).
  void commit(LogIndex up_to);
  /// Raises the commit index before the replica starts, without applying anything. A lower index is ignored.
  void know_committed(LogIndex up_to) { committed_ = std::max(committed_, up_to); }
  /// Applies entries until nothing committed is left, the slice is used up, or an entry must wait. Appends to `dropped`
  /// the proposals that this replica will never apply.
  void run(std::vector<consensus::Dropped>& dropped);
  /// Called when the state machine's state has been replaced by a snapshot that ends at `index`.
  void reset(LogIndex index);
  /// Called when the changes up to `index` no longer wait for the engine.
  void on_written(LogIndex index) const;
  void stop();
  void release_buffers() { slice_ = std::vector<wal::LogEntry>(); }
  [[nodiscard]] StateViews& views() { return views_; }

  [[nodiscard]] LogIndex committed() const { return committed_; }
  [[nodiscard]] LogIndex applied() const { return applied_; }
  /// Term of the last entry that this incarnation applied; none: it applied nothing yet.
  [[nodiscard]] Term applied_term() const { return applied_term_; }

 private:
  /// The event that the next entry is waiting for. Other wake-ups are ignored, because a state machine that has
  /// requested several records wakes the applier once for each of them.
  enum class Waiting : std::uint8_t { nothing, record, disk, engine, next_iteration };

  void run_slice(Work& work, std::vector<consensus::Dropped>& dropped);
  /// Applies one entry. Returns false if the entry must wait, or is only partly applied.
  [[nodiscard]] bool apply(const wal::LogEntry& entry, Work& work);
  void configure(const wal::LogEntry& entry);
  void look_ahead();
  void fetch();
  void wait_for_next_iteration();
  void stop_waiting_for_iteration();
  void wake(Waiting from);
  void on_ready(std::uint64_t);
  void on_fetched(std::uint64_t, Status fetched);
  void on_next_iteration(std::uint64_t);
  void on_engine_timer(std::uint64_t);
  void on_budget(std::uint64_t);

  GroupId group_;
  HostContext& node_;
  const ReplicaLimits& limits_;
  StateMachine& state_machine_;
  ProposalQueue& proposals_;
  Callback<> resume_;
  LogIndex committed_;
  LogIndex applied_;
  LogIndex looked_ahead_;  ///< StateMachine::look_ahead() was called for the entries up to here
  Term applied_term_;
  std::uint64_t entry_work_ = 0;  ///< used by the earlier calls for a partly applied entry
  Duration waited_{};             ///< how late the current slice has started
  Waiting waiting_ = Waiting::nothing;
  bool stopped_ = false;
  ApplyTimeBudget* const budget_;  ///< the apply time budget that ranges share; null for other groups
  bool awaits_budget_ = false;
  env::Timer next_iteration_{node_.loop, Callback<>::to<&Applier::on_next_iteration>(this)};
  env::Timer engine_timer_{node_.loop, Callback<>::to<&Applier::on_engine_timer>(this)};
  std::vector<wal::LogEntry> slice_;  ///< the entries being applied; empty between runs
  SliceWork slice_work_;
  StateViews views_;
};

/// Passes the membership change at `index` to the state machine.
void apply_configuration(const consensus::Configuration& next, LogIndex index, StateMachine& state_machine);

}  // namespace quorate::group
