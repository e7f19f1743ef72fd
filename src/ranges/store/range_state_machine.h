#pragma once
// The state machine of one range. Its keys are in the record store; memory holds only the unwritten changes, so
// recover() reads just two records.
//
// Invariants:
//   1. A command has an effect only on the range version for which it was made, and none on a sealed range.
//   2. A split copies nothing. One batch moves the records to the child, and writes the child's state at index 1.
//   3. Generation 1 of a range is written only by a split or by bootstrap. A replica without records is uninitialized,
//      and waits for a snapshot.
// Owned by the node's key space, on the loop.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/fifo.h"
#include "env/record_store.h"
#include "group/state_machine/command.h"
#include "group/state_machine/state_machine.h"
#include "ranges/store/range_records.h"
#include "ranges/store/range_state.h"
#include "ranges/store/request.h"

namespace quorate::ranges {

/// The command kind of all commands in a range's log. The payload is an encoded Request.
inline constexpr std::uint8_t kRequestCommand = 1;

/// Receives the events of a RangeStateMachine. The callbacks run inside the state machine, so they must not call its
/// mutating functions.
class RangeObserver {
 public:
  virtual ~RangeObserver() = default;
  /// Called after a command is applied, whether it succeeded or not.
  virtual void on_command_applied(const group::RequestOrigin& origin, Reply reply) = 0;
  /// Called when the descriptor or the merge state has changed, or a snapshot has replaced the state.
  virtual void on_changed() = 0;
  /// Called by collect() for each new range of the split at `index`. If it returns true, the write batch moves the
  /// child's keys to the child. If false, this node already has a replica of the child, so the batch only erases those
  /// keys from the parent.
  [[nodiscard]] virtual bool on_split_child(const Descriptor& child, LogIndex index) = 0;
  /// Called before a split is applied. Returns false if the node cannot create the children yet; the observer then
  /// calls `ready` when the split should be retried.
  [[nodiscard]] virtual bool may_split(const Split& /*split*/, Callback<> /*ready*/) { return true; }
  /// Called before a snapshot with the descriptor `later` replaces the state and the log. Returns false if the current
  /// state and log are still needed.
  [[nodiscard]] virtual bool may_install_snapshot(const Descriptor& /*later*/) { return true; }
};

class RangeStateMachine;

/// A hook for the simulator's checks. It is told of every change of a state machine, before the RangeObserver is.
class RangeWatcher {
 public:
  virtual ~RangeWatcher() = default;
  /// Called after a command is applied. `time` is the command's timestamp.
  virtual void on_command_applied(const RangeStateMachine& state_machine, WallTime time, const Request& request,
                                  const Reply& reply) = 0;
  virtual void on_configured(const RangeStateMachine& state_machine) = 0;
  /// Called when the state has been loaded from records, after a restart, a split or a snapshot. The replica may be
  /// uninitialized.
  virtual void on_recovered(const RangeStateMachine& state_machine) = 0;
};

class RangeStateMachine final : public group::StateMachine {
 public:
  RangeStateMachine(RangeId range, env::RecordStore& records, RangeObserver& observer);
  ~RangeStateMachine() override;

  /// Sets the observer of this range. It must outlive the state machine.
  void watch(RangeWatcher& watcher) { watcher_ = &watcher; }

  [[nodiscard]] RangeId range() const { return range_; }
  [[nodiscard]] const RangeState& state() const { return state_; }
  /// The pairs as of the last applied command.
  [[nodiscard]] const RangeRecords& records() const { return records_; }
  /// True if the record store has received all applied changes.
  [[nodiscard]] bool is_collected() const { return collected_.index == applied_; }
  /// True if the replica is initialized, and its state is durable in the record store at least up to the last change of
  /// its descriptor.
  [[nodiscard]] bool is_descriptor_saved() const { return !state_.is_uninitialized() && saved_ >= descriptor_index_; }
  /// True if `key` belongs to the child of a split that is applied, but that collect() has not written out yet.
  [[nodiscard]] bool has_pending_child_for(ByteView key) const;

  /// The initial pairs of a range that unsafe recovery creates.
  struct Inheritance {
    Buffer space;  ///< the key prefix under which the pairs are currently stored
    RangeEstimates estimates;
  };
  /// Adds to `batch` the records that create `range` without a split. The range takes over the existing key-value pairs
  /// in its interval, which `pairs` locates. `pairs` is null when the key space's first range is created.
  static void bootstrap(const Descriptor& range, const Inheritance* pairs, env::RecordBatch& batch);

  // group::StateMachine
  [[nodiscard]] Result<LogIndex> recover(Generation generation) override;
  [[nodiscard]] group::WorkStatus apply(const EntryId& id, const Buffer& command, group::Work& work,
                                        Callback<> ready) override;
  void look_ahead(const Buffer& command) override;
  [[nodiscard]] bool is_applying() const override { return reading_ != nullptr; }
  [[nodiscard]] std::uint64_t additional_writes() const override { return additional_writes_; }
  void skip(LogIndex index) override;
  void configure(LogIndex index, const group::Members& members) override;
  [[nodiscard]] LogIndex applied() const override { return applied_; }
  [[nodiscard]] std::uint64_t snapshot_bytes() const override { return state_.size_bytes; }
  [[nodiscard]] LogIndex collect(LogIndex durable, env::RecordBatch& batch) override;
  void on_saved(LogIndex index) override;
  void begin_restore(Generation generation) override;
  [[nodiscard]] Status restore(ByteView key, ByteView value) override;
  [[nodiscard]] Result<LogIndex> finish_restore() override;
  [[nodiscard]] bool may_adopt_restored() override;
  void adopt_restored() override;
  void abandon_restore() override;
  /// Reads all key-value pairs of the range, so it may block.
  void hash_into(Hasher& hasher) const override;
  [[nodiscard]] bool is_comparable() const override { return true; }
  void open_view(const std::shared_ptr<group::StateView>& view) override;

 private:
  /// An applied entry whose changes collect() has not passed to the record store yet.
  struct Uncollected {
    records::Applied after{};
    std::uint64_t mark = 0;  ///< RangeRecords::changes() after the entry was applied
    std::vector<RangeState> children{};
  };
  struct Reading;
  struct Loaded;

  [[nodiscard]] group::WorkStatus continue_reading(LogIndex index, group::Work& work, Callback<> ready);
  [[nodiscard]] group::WorkStatus continue_loading(LogIndex index, group::Work& work, Callback<> ready);
  /// Applies one request. `read` holds the records loaded for it, or is null if it needs none.
  void apply_request(LogIndex index, const group::CommandHeader& header, const Request& request, Reading* read,
                     group::Work& work);
  /// Remembers the entry that was just applied, so that collect() later passes its changes to the record store.
  void note_entry(bool has_changed_descriptor, std::vector<RangeState> children);
  [[nodiscard]] Status load(Loaded& into, records::Kind kind, ByteView value) const;
  void adopt(Loaded loaded);

  const RangeId range_;
  env::RecordStore& store_;
  RangeObserver& observer_;
  RangeWatcher* watcher_ = nullptr;
  RangeState state_;
  RangeRecords records_;
  Fifo<Uncollected> uncollected_;
  LogIndex applied_;
  records::Applied collected_;  ///< the state last passed to the record store
  LogIndex saved_;              ///< the state is durable in the record store up to this index
  LogIndex descriptor_index_;   ///< the descriptor and the merge state have not changed after this log index
  std::uint64_t additional_writes_ = 0;
  std::unique_ptr<Reading> reading_;  ///< the command that is waiting for records from disk; not applied yet
  std::unique_ptr<Loaded> restored_;  ///< the snapshot being received
};

}  // namespace quorate::ranges
