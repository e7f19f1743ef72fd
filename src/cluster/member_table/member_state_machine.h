#pragma once
// The state machine of a MemberGroup. The whole table is one record (docs/internals/formats/member_table.md).
//
// Invariants:
//   1. The record holds an index and the table at that index, never a later table.
//   2. A command whose bytes cannot be decoded changes nothing on any replica.
// Owned by the member group, on the loop.

#include <deque>
#include <optional>
#include <utility>

#include "cluster/member_table/member_table.h"
#include "env/record_store.h"
#include "group/state_machine/command.h"
#include "group/state_machine/state_machine.h"

namespace quorate::cluster {

class MemberStateMachine final : public group::StateMachine {
 public:
  class Observer {
   public:
    virtual ~Observer() = default;
    /// Called after each applied command. `origin` is empty for a membership change.
    virtual void on_command_applied(const group::RequestOrigin& origin) = 0;
    /// Called when a snapshot has replaced the table.
    virtual void on_replaced() = 0;
  };

  MemberStateMachine(GroupId group, env::RecordStore& records, Observer& observer)
      : group_(group), records_(records), observer_(observer) {}

  /// Adds to `batch` the record that stores `table` as of log index `index`.
  static void put_record(const group::RecordSpace& space, LogIndex index, const MemberTable& table,
                         env::RecordBatch& batch);

  [[nodiscard]] const MemberTable& table() const { return live_.table; }
  /// Reads the table from the record store, which blocks.
  [[nodiscard]] Result<MemberTable> stored_table() const;

  [[nodiscard]] Result<LogIndex> recover(Generation generation) override;
  [[nodiscard]] group::WorkStatus apply(const EntryId& id, const Buffer& command, group::Work& work,
                                        Callback<> ready) override;
  void skip(LogIndex index) override { live_.index = index; }
  void configure(LogIndex index, const group::Members& members) override;
  [[nodiscard]] LogIndex applied() const override { return live_.index; }
  [[nodiscard]] LogIndex collect(LogIndex durable, env::RecordBatch& batch) override;

  void begin_restore(Generation generation) override;
  [[nodiscard]] Status restore(ByteView key, ByteView record) override;
  [[nodiscard]] Result<LogIndex> finish_restore() override;
  void adopt_restored() override;
  void abandon_restore() override { restored_.reset(); }

  void hash_into(Hasher& hasher) const override { hasher.add(live_.table.save().view()); }

 private:
  struct State {
    LogIndex index;
    MemberTable table{};
  };

  void apply_command(Buffer command, const group::RequestOrigin& origin);
  [[nodiscard]] Result<State> decode(ByteView record) const;
  [[nodiscard]] Result<State> read_record() const;

  const GroupId group_;
  env::RecordStore& records_;
  Observer& observer_;
  Generation generation_ = group::kFirstGeneration;
  State live_;
  State saved_;                                      ///< the state that collect() last wrote to a record
  std::deque<std::pair<LogIndex, Buffer>> unsaved_;  ///< commands applied to `live_`, but not yet to `saved_`
  Generation restored_generation_;
  std::optional<State> restored_;
};

}  // namespace quorate::cluster
