#pragma once
// The state machine of the range table. The whole table is in memory. Each range and each node has a record, so a
// command writes only what it changes.
//
// Owned by the RangeTableService, on the loop.

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <utility>

#include "env/record_store.h"
#include "group/state_machine/command.h"
#include "group/state_machine/state_machine.h"
#include "ranges/range_table/commands.h"

namespace quorate::ranges {

class RangeTableObserver {
 public:
  virtual ~RangeTableObserver() = default;
  /// `result` is the range id that the command returns (see commands.h); none if the command has no result.
  virtual void on_command_applied(const group::RequestOrigin& origin, RangeId result) = 0;
  /// The range's entry has changed, or the range no longer exists. Called in the middle of a command, so read the table
  /// only afterwards.
  virtual void on_entry_changed(RangeId range) = 0;
  virtual void on_nodes_changed() = 0;
  virtual void on_transactions_changed() {}
  /// Called after a snapshot has replaced the range table.
  virtual void on_replaced() = 0;
};

class RangeTableStateMachine final : public group::StateMachine {
 public:
  RangeTableStateMachine(GroupId group, RangeIds ids, env::RecordStore& records, RangeTableObserver& observer)
      : records_(records), observer_(observer), group_(group), ids_(ids) {}

  [[nodiscard]] const RangeTable& table() const { return live_.range_table; }
  /// True if the range no longer exists, and this node has stored that fact durably.
  [[nodiscard]] bool is_durably_gone(RangeId range) const {
    return live_.range_table.gone.contains(range) && !live_.newly_gone.contains(range);
  }

  // group::StateMachine
  [[nodiscard]] Result<LogIndex> recover(Generation generation) override;
  [[nodiscard]] group::WorkStatus apply(const EntryId& id, const Buffer& command, group::Work& work,
                                        Callback<> ready) override;
  void skip(LogIndex index) override { live_.applied = index; }
  [[nodiscard]] LogIndex applied() const override { return live_.applied; }
  [[nodiscard]] LogIndex collect(LogIndex durable, env::RecordBatch& batch) override;
  void on_saved(LogIndex index) override {
    std::erase_if(live_.newly_gone, [index](const auto& gone) { return gone.second <= index; });
  }
  void begin_restore(Generation generation) override { restored_ = {.generation = generation}; }
  [[nodiscard]] Status restore(ByteView key, ByteView value) override { return load(key, value, restored_); }
  [[nodiscard]] Result<LogIndex> finish_restore() override { return restored_.applied; }
  void adopt_restored() override;
  void abandon_restore() override { restored_ = {}; }
  void hash_into(Hasher& hasher) const override;
  [[nodiscard]] bool is_comparable() const override { return true; }
  void open_view(const std::shared_ptr<group::StateView>& view) override;

 private:
  struct State {
    Generation generation = group::kFirstGeneration;
    LogIndex applied{};
    RangeTable range_table{};
    /// Ranges whose removal from the table is not durable yet, each with the log index of the removal.
    std::map<RangeId, LogIndex> newly_gone{};
  };

  [[nodiscard]] static Status load(ByteView key, ByteView value, State& state);
  [[nodiscard]] RangeId apply_command(RangeTableCommand& command);
  void apply_command(const TransactionCommand& command, TransactionState& state);
  void set_node(NodeEntry node);
  void note_rollback(NodeId node);
  void record_end(RecordEnd end);
  void report(Descriptor range);
  [[nodiscard]] RangeId replace(const ReplaceRange& command);
  [[nodiscard]] RangeId fill_gap(const FillGap& command);
  [[nodiscard]] RangeId create_replacement(Descriptor replacement, RangeId lost,
                                           const std::vector<Replacement>& further);
  [[nodiscard]] RangeId allocate_ids(std::uint64_t count);
  void set_entry(RangeEntry entry);
  void set_gone(RangeId range, bool is_replaced);
  [[nodiscard]] Buffer key_of(char kind, std::uint64_t id) const;
  void save(char kind, std::uint64_t id, std::string value);

  env::RecordStore& records_;
  RangeTableObserver& observer_;
  const GroupId group_;
  const RangeIds ids_;
  State live_;
  State restored_;
  /// Record writes that are not collected yet, each with the index of its log entry.
  std::deque<std::pair<LogIndex, env::RecordBatch::Op>> unsaved_;
};

}  // namespace quorate::ranges
