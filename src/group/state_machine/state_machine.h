#pragma once
// The state machine of a replica. It is deterministic and keeps its state in a record store.
//
// Invariants:
//   1. apply() depends only on the state and the entry, so every replica gets the same result.
//   2. Changes of the state reach the engine only through collect(). The runtime calls it when the log is durable here
//      up to the applied index. So the engine never contains an entry that the local log could lose. Records that
//      recover() would erase are not part of the state, and may be written earlier.
//   3. The applied index is written in the same batch as the records that it covers.
//   4. All records together are a snapshot at that index; nothing else is needed to rebuild the state.
//   5. A large entry is applied in several calls. Their number does not change the result, and readers never see a
//      part of a transaction.
// Owned by the group's runtime, on its loop.

#include <algorithm>
#include <cstdint>
#include <span>

#include "base/bytes.h"
#include "base/callback.h"
#include "base/hash.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"
#include "env/record_store.h"
#include "group/state_machine/record_space.h"
#include "group/state_machine/state_view.h"

namespace quorate::group {

enum class WorkStatus : std::uint8_t {
  done,
  pending,  ///< a record is being fetched; call again for the same entry once `ready` has been called
  paused,   ///< the work limit is reached: call again, for the same entry, in a later loop iteration
};

/// Limits the work of one call. One unit is about one key that is read or changed. State machines have no clock: the
/// caller knows how many units fit into its time.
struct Work {
  std::uint64_t left = UINT64_MAX;
  void spend(std::uint64_t units) { left -= std::min(left, units); }
  [[nodiscard]] bool is_used_up() const { return left == 0; }
};

/// A member of the group and its URLs.
struct MemberWithUrls {
  NodeId node;
  ByteView text;
};

/// A group's membership from some entry on. All node lists are sorted.
struct Members {
  std::span<const NodeId> all;
  std::span<const NodeId> voters;  ///< includes both the old and the new voters if the membership is joint
  std::span<const NodeId> learners;
  bool is_joint = false;
  std::span<const MemberWithUrls> urls;  ///< may cover only some of the members, or none
};

class StateMachine {
 public:
  virtual ~StateMachine() = default;

  /// Rebuilds the in-memory state at startup from the records of `generation`, and returns their applied index.
  /// Blocking. May be called again, for another generation, before anything is applied.
  [[nodiscard]] virtual Result<LogIndex> recover(Generation generation) = 0;
  /// Called after recover() for each later command in the log, which may or may not be committed. `command` is empty if
  /// it is damaged, or too old for the log's cache.
  virtual void note_unapplied(LogIndex /*index*/, ByteView /*command*/) {}

  /// Applies one command, or continues it. The state machine reports the result to its observers (service). A call does
  /// at least one unit of work, so that a command finishes even with small limits.
  [[nodiscard]] virtual WorkStatus apply(const EntryId& id, const Buffer& command, Work& work, Callback<> ready) = 0;
  /// A hint, given while an entry is pending, that `command` will be applied soon. The state machine may prefetch the
  /// records that it needs.
  virtual void look_ahead(const Buffer& /*command*/) {}
  /// True while an entry is partly applied, that is, between two apply() calls for the same entry.
  [[nodiscard]] virtual bool is_applying() const { return false; }
  /// For state machines whose entries can hold several writes: the number of applied writes, not counting the first of
  /// each entry. It never decreases. The runtime counts these writes like entries when it decides to save records.
  [[nodiscard]] virtual std::uint64_t additional_writes() const { return 0; }

  /// The memory that grows with the stored data, without caches. An estimate, in constant time.
  [[nodiscard]] virtual std::uint64_t memory_bytes() const { return 0; }

  /// The size of a snapshot, which decides whether the log is cheaper to send. An estimate, in constant time.
  [[nodiscard]] virtual std::uint64_t snapshot_bytes() const { return memory_bytes(); }

  /// The total time of the apply() calls in this loop iteration. Only for metrics.
  virtual void on_time_spent(Duration /*took*/) {}

  /// Called instead of apply() for an entry that is neither a command nor a membership change. `index` becomes the
  /// applied index.
  virtual void skip(LogIndex index) = 0;
  /// Called instead of skip() for an entry that changes the membership. A state machine that serves membership requests
  /// stores the members.
  virtual void configure(LogIndex index, const Members& /*members*/) { skip(index); }
  [[nodiscard]] virtual LogIndex applied() const = 0;

  /// Moves to `batch` the records of entries up to `durable` that were not collected yet, with the applied index that
  /// they cover. Returns that index. One call moves about as many records as a loop iteration can write. So if the
  /// result is below `durable`, there may be more. If a call moves nothing, call again when more entries are durable.
  /// Applied entries above `durable` stay in memory.
  [[nodiscard]] virtual LogIndex collect(LogIndex durable, env::RecordBatch& batch) = 0;

  /// True while the collected records also have a part of the next entry, which recovery and restore complete. Other
  /// readers of the records must wait.
  [[nodiscard]] virtual bool has_partial_records() const { return false; }

  /// Called when the engine has durably stored everything up to `index`, which is an earlier result of collect().
  virtual void on_saved(LogIndex index) { static_cast<void>(index); }

  // ---- replacement by a snapshot: a second state is built beside the current one, then replaces it ----
  /// Begins to build a new state from the records of `generation`. Any unfinished restore is abandoned.
  virtual void begin_restore(Generation generation) = 0;
  /// Adds the next record, in key order. `key` is without the common prefix of the space. An error means that these
  /// records are not a valid state.
  [[nodiscard]] virtual Status restore(ByteView key, ByteView value) = 0;
  /// The memory of the state that is being built; see memory_bytes().
  [[nodiscard]] virtual std::uint64_t restored_memory_bytes() const { return 0; }
  /// Called between two records if memory is too short for two states. The state machine may then stop building
  /// the new one. In that case adopt_restored() first frees the current state, and then blocks while it reads the
  /// missing part from the engine. May be called repeatedly.
  virtual void defer_restore() {}
  /// Called after the last record. Returns the applied index of the new state.
  [[nodiscard]] virtual Result<LogIndex> finish_restore() = 0;
  /// Returns false while the current state or its log holds data that the restored state lacks and that must not be
  /// deleted yet. The runtime asks again at intervals.
  [[nodiscard]] virtual bool may_adopt_restored() { return true; }
  /// Replaces the current state with the restored one, and notifies observers. The old state's records are no longer
  /// read.
  virtual void adopt_restored() = 0;
  virtual void abandon_restore() = 0;

  // ---- the consistency check ----
  /// True if open_view() may be called.
  [[nodiscard]] virtual bool is_comparable() const { return false; }
  /// Describes the current state in `view`. Called between two entries. If it sets StateView::name_of, collect() must
  /// be able to stop at exactly the current index.
  virtual void open_view(const std::shared_ptr<StateView>& /*view*/) {}

  /// A hash of the whole logical state: equal on all replicas at equal indexes.
  virtual void hash_into(Hasher& hasher) const = 0;
};

}  // namespace quorate::group
