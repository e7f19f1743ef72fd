#pragma once
// The replicas of ranges on this node. It adds and removes them until they match the range table. Messages never create
// a replica. The life cycle is the platform's (node/replicas/README.md); this class supplies the facts about keys.
//
// Invariants:
//   1. The range table is used only after this incarnation has written to it, so the table is never older than the one
//      that an earlier incarnation used.
//   2. A replica is removed only because of a membership later than its own, or because its range is gone (merged away
//      or replaced). Unless the range is gone, a tombstone keeps the replica's term and vote.
//   3. A replica is not added uninitialized while a local split may still create it.
//   4. A gone range leaves no tombstone, so it is removed only when the range table has durably recorded that it is
//      gone. Otherwise a crash could bring it back without its log: unsealed, and ready to accept writes.
//   5. A replica that has missed a split has the keys of the children, in its records or its log. It is neither
//      replaced by a snapshot nor removed until each child has its own copy here, or on a majority of its voters.
//   6. An uninitialized replica never prevents a split from creating the child: it is removed first.
//   7. If a child is already gone when its split is applied, the child is not created, and its keys are erased. The
//      split waits while a replacement range may need these keys.
//   8. A replica is erased only on proof (range_proofs.h). Without one it is set aside, and then accepts no snapshot.
// Owned by the key space, on the loop.

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "ranges/range_table/range_table_state_machine.h"
#include "ranges/service/local/local_copies.h"
#include "ranges/service/local/local_range.h"
#include "ranges/service/local/pending_splits.h"
#include "ranges/service/local/range_proofs.h"
#include "ranges/service/local/replay_barrier.h"

namespace quorate::ranges {

class LocalRanges {
 public:
  LocalRanges(Context& context, const RangeTableStateMachine& range_table, RangeEvents& events);

  /// Blocking: starts every range that has records.
  [[nodiscard]] Status open();
  /// Starts reconciling. Call it once the range table is recent enough (invariant 1).
  void follow_range_table();
  /// Call it when the range has changed, locally or in the range table. Pass none if any range may have changed.
  void reconcile_soon(RangeId range);
  /// Creates the replica of a range that was split off; see RangeObserver::on_split_child() for the result.
  [[nodiscard]] bool create_child(LocalRange& parent, const Descriptor& child, LogIndex index);
  /// These two implement the RangeObserver functions of the same names for a local range.
  [[nodiscard]] bool may_split(LocalRange& parent, const Split& split, Callback<> ready);
  [[nodiscard]] bool may_install_snapshot(LocalRange& range, const Descriptor& later);
  /// Indexes the range by its start key. Call it when the range has a new descriptor.
  void index_start(const LocalRange& range);

  /// Null if there is no replica, or it is being removed.
  [[nodiscard]] LocalRange* find(RangeId range) const;
  /// The replica with the greatest start key at or before `key`; null if there is none. It may end before `key`.
  [[nodiscard]] const LocalRange* find(ByteView key) const;
  /// The ids of all local replicas, in ascending order.
  [[nodiscard]] std::vector<RangeId> ids() const;
  /// True if a split has written a child's records, but the child's replica is not started, so find() misses it.
  [[nodiscard]] bool has_new_children() const { return !to_start_.empty(); }
  /// True if every range that the table places here has a replica, and the table knows the splits of all replicas.
  [[nodiscard]] bool has_all_replicas() const;
  /// True if the range table has a later descriptor than the replica, or is not recent enough to tell (invariant 1).
  /// Such a replica serves nothing, even as the leader. It usually catches up at once. But if all replicas were rolled
  /// back, other ranges may own its keys, and it stays outdated until unsafe recovery replaces the range.
  [[nodiscard]] bool is_outdated(const LocalRange& range) const;
  /// False if the replica's log ends before the membership in the range table, or the table is not recent enough to
  /// tell. Only former voters whose disks were rolled back could elect it, and that would fork the range.
  [[nodiscard]] bool may_campaign(const LocalRange& range) const;
  [[nodiscard]] LocalCopies& copies() { return copies_; }
  [[nodiscard]] RangeProofs& proofs() { return proofs_; }

  [[nodiscard]] bool is_set_aside(RangeId range) const { return replicas_.is_set_aside(group_of(range)); }
  /// The replicas that are set aside, in ascending order.
  [[nodiscard]] std::vector<const LocalRange*> set_aside() const;
  /// See ReplicaSet::unanswered_groups().
  [[nodiscard]] std::vector<GroupId> unanswered_groups() const { return replicas_.unanswered_groups(); }
  /// Begins to erase a replica that is set aside, on an operator's request. ErrorCode::busy: its data is still needed.
  [[nodiscard]] Status delete_set_aside(RangeId range);

 private:
  using Stage = node::ReplicaStage;
  using Facts = node::ReplicaFacts;

  [[nodiscard]] Status add(RangeId id, RangeStart start);
  void add_or_stop(RangeId id, RangeStart start);
  void start_new_children(std::uint64_t);
  void reconcile_batch(std::uint64_t);
  void reconcile_again(std::uint64_t);
  void reconcile_set_aside(std::uint64_t);
  /// Adds or removes the local replica of `range` to match the range table. Returns false if this must be retried
  /// later.
  [[nodiscard]] bool reconcile(RangeId range);
  [[nodiscard]] Stage stage_of(RangeId range) const { return replicas_.stage_of(group_of(range)); }
  [[nodiscard]] Facts facts_of(RangeId range);
  [[nodiscard]] Facts placement_of(RangeId range);
  [[nodiscard]] Facts::Source source_of(const RangeEntry& entry);
  [[nodiscard]] bool is_needed(RangeId range, const Descriptor* listed);
  [[nodiscard]] bool has_left(const LocalRange& range, const Descriptor& listed) const;
  [[nodiscard]] bool may_have_returned(const LocalRange& range, const Descriptor& listed) const;
  [[nodiscard]] bool may_come_from_local_split(const Descriptor& range) const;
  [[nodiscard]] bool may_give_up(LocalRange& range, const Descriptor* later);
  [[nodiscard]] bool needs_parents_copy(const Descriptor& child) const;
  [[nodiscard]] bool blocks_split(RangeId child) const;
  [[nodiscard]] bool has_pending_replacement(const Descriptor& range) const;
  void remove_blocking_replicas(std::uint64_t);
  [[nodiscard]] bool is_any_replaying();
  [[nodiscard]] bool bootstrap(const RangeEntry& entry);
  void on_bootstrapped(std::uint64_t range, Status flushed);
  void erase(RangeId range, const Facts& facts);
  void on_erased(std::uint64_t range);

  Context& context_;
  const RangeTableStateMachine& table_state_machine_;
  const RangeTable& range_table_;
  RangeEvents& events_;
  RangeReplicas replicas_{context_.node};
  PendingSplits splits_{replicas_};
  ReplayBarrier replay_;
  RangeProofs proofs_{range_table_, replicas_, events_};
  std::map<std::string, RangeId, std::less<>> by_start_;  ///< if two replicas share a start key, the newer one
  std::vector<RangeId> to_start_;                         ///< children of splits, at the end of this loop iteration
  std::set<RangeId> to_reconcile_;
  std::set<RangeId> to_reconcile_later_;
  bool follows_range_table_ = false;
  LocalCopies copies_{context_, range_table_, *this, events_};
  env::Timer timer_;
  env::Timer later_timer_;
  env::Timer split_timer_;
  env::Timer set_aside_timer_{context_.loop, Callback<>::to<&LocalRanges::reconcile_set_aside>(this)};
};

}  // namespace quorate::ranges
