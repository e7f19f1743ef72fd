#include "ranges/range_table/range_table_state_machine.h"

#include <algorithm>
#include <memory>

#include "base/match.h"
#include "codec/field_list.h"
#include "codec/reader.h"
#include "codec/writer.h"
#include "ranges/store/descriptor_fields.h"

namespace quorate::ranges {
namespace {

constexpr char kAppliedRecord = 'a';
constexpr char kEndsRecord = 'e';
constexpr char kNextIdRecord = 'i';
constexpr char kNodeRecord = 'n';
constexpr char kRangeRecord = 'r';
constexpr char kTransactionsRecord = 't';

constexpr auto kAppliedFields = [](auto& field, auto& index) { field(1, index); };
constexpr auto kEndsFields = [](auto& field, auto& histories) { field(2, histories); };
constexpr auto kNextIdFields = [](auto& field, auto& range_table) {
  field(1, range_table.next_id);
  field.if_set(2, range_table.founding_id);
};
constexpr auto kRangeEntryFields = [](auto& field, auto& entry) {
  field(1, entry.descriptor, kDescriptorFields);
  field.if_set(2, entry.is_bootstrapped);
  field.if_set(3, entry.replaced_range);
};
/// Takes the place of the entry when a range is gone.
constexpr auto kGoneRangeFields = [](auto& field, auto& is_replaced) { field(4, is_replaced); };

std::string encode_entry(const RangeEntry& entry) { return codec::encode_message(entry, kRangeEntryFields); }

void insert_entry(RangeEntry entry, RangeTable& range_table) {
  const RangeId id = entry.descriptor.id;
  RangeEntry& stored = range_table.ranges[entry.descriptor.start];
  stored = std::move(entry);
  range_table.by_id[id] = &stored;
}

bool load_range(RangeId id, ByteView value, RangeTable& range_table) {
  RangeEntry entry;
  bool is_replaced = false;
  if (!codec::decode_into(value, entry, kRangeEntryFields) ||
      !codec::decode_into(value, is_replaced, kGoneRangeFields)) {
    return false;
  }
  if (entry.descriptor.id.is_none()) {
    range_table.gone.insert(id);
    if (is_replaced) {
      range_table.replaced.insert(id);
    }
    return true;
  }
  if (entry.descriptor.id != id || range_table.ranges.contains(entry.descriptor.start)) {
    return false;
  }
  insert_entry(std::move(entry), range_table);
  return true;
}

}  // namespace

// ---- commands -----------------------------------------------------------------------------------------------

group::WorkStatus RangeTableStateMachine::apply(const EntryId& id, const Buffer& command, group::Work& work,
                                                Callback<> /*ready*/) {
  live_.applied = id.index;
  const std::size_t before = unsaved_.size();
  if (const Result<group::Command> outer = group::decode_command(command.view())) {
    std::optional<RangeTableCommand> inner = decode_range_table_command(outer->request);
    observer_.on_command_applied(outer->header.request, inner ? apply_command(*inner) : RangeId());
  }
  work.spend(1 + unsaved_.size() - before);
  return group::WorkStatus::done;
}

RangeId RangeTableStateMachine::apply_command(RangeTableCommand& command) {
  const RangeTable& range_table = live_.range_table;
  RangeId result;
  std::visit(
      Match{[&](RegisterNode& one) {
              const auto known = range_table.nodes.find(one.node.id);
              one.node.is_draining = known != range_table.nodes.end() && known->second.is_draining;
              one.node.is_new = known == range_table.nodes.end() ? !range_table.ranges.empty()
                                                                 : known->second.is_new && !one.has_joined;
              one.node.has_seen_rollback = known != range_table.nodes.end() && known->second.has_seen_rollback;
              set_node(std::move(one.node));
            },
            [&](SetDraining& one) {
              if (const auto known = range_table.nodes.find(one.node); known != range_table.nodes.end()) {
                NodeEntry node = known->second;
                node.is_draining = one.is_draining;
                set_node(std::move(node));
              }
            },
            [&](BootstrapFirstRange& one) {
              if (range_table.ranges.empty()) {
                live_.range_table.founding_id = one.founding_id;  // allocate_ids() saves it
                set_entry({.descriptor = {.id = allocate_ids(1),
                                          .version = 1,
                                          .voters = std::move(one.voters),
                                          .members_index = LogIndex(1)},
                           .is_bootstrapped = true});
              }
            },
            [&](ReportDescriptors& one) {
              for (Descriptor& range : one.ranges) {
                report(std::move(range));
              }
            },
            [&](AllocateIds& one) { result = allocate_ids(one.count); },
            [&](ReplaceRange& one) { result = replace(one); }, [&](FillGap& one) { result = fill_gap(one); },
            [&](TransactionCommand& one) { apply_command(one, live_.range_table.transactions); },
            [&](RecordEnd& one) { record_end(std::move(one)); }, [&](NoteRollback& one) { note_rollback(one.node); }},
      command);
  return result;
}

void RangeTableStateMachine::apply_command(const TransactionCommand& command, TransactionState& state) {
  state.apply(command);
  save(kTransactionsRecord, 0, encode_transaction_state(state));
  observer_.on_transactions_changed();
}

void RangeTableStateMachine::set_node(NodeEntry node) {
  save(kNodeRecord, node.id.value(), encode_node(node));
  const NodeId id = node.id;
  live_.range_table.nodes[id] = std::move(node);
  observer_.on_nodes_changed();
}

void RangeTableStateMachine::note_rollback(NodeId node) {
  for (const auto& [id, entry] : live_.range_table.nodes) {
    if (node.is_none() ? entry.has_seen_rollback : id == node) {
      NodeEntry changed = entry;
      changed.has_seen_rollback = !node.is_none();
      set_node(std::move(changed));
    }
  }
}

void RangeTableStateMachine::record_end(RecordEnd end) {
  std::vector<std::string>& histories = live_.range_table.ends[end.range];
  if (std::ranges::count(histories, end.history) == 0) {
    histories.push_back(std::move(end.history));
    save(kEndsRecord, end.range.value(), codec::encode_message(histories, kEndsFields));
  }
}

/// Updates the table with the reported descriptor `range`. A range's first key never changes, so a range has ceased to
/// exist if and only if a later descriptor of another range covers that key.
void RangeTableStateMachine::report(Descriptor range) {
  const RangeTable& range_table = live_.range_table;
  if (!range_table.lacks(range)) {
    return;
  }
  const RangeEntry* const owner = range_table.find(range.start);
  const bool is_in_other_range =
      owner != nullptr && owner->descriptor.id != range.id && owner->descriptor.contains(range.start);
  if (is_in_other_range && owner->descriptor.version >= range.version) {
    set_gone(range.id, /*is_replaced=*/false);
    return;
  }
  for (auto inside = range_table.ranges.lower_bound(range.start);
       inside != range_table.ranges.end() && range.contains(inside->first);) {
    const Descriptor& other = (inside++)->second.descriptor;
    if (other.id != range.id && other.version < range.version) {
      set_gone(other.id, /*is_replaced=*/false);
    }
  }
  set_entry({.descriptor = std::move(range)});
}

RangeId RangeTableStateMachine::replace(const ReplaceRange& command) {
  const RangeEntry* entry = live_.range_table.find(command.lost.id);
  if (entry == nullptr || entry->descriptor.is_later_than(command.lost)) {
    return {};
  }
  return create_replacement({.start = entry->descriptor.start,
                             .version = command.lost.version,
                             .voters = {command.survivor},
                             .is_manual_split = entry->descriptor.is_manual_split},
                            command.lost.id, command.further);
}

/// Creates a range to fill a gap in the key space, left by a split-off range that was lost before the table learned of
/// it. The lost range's id is unknown, so a newly allocated id stands in for it.
RangeId RangeTableStateMachine::fill_gap(const FillGap& command) {
  const Descriptor& left = command.left;
  const RangeEntry* entry = live_.range_table.find(left.id);
  if (entry == nullptr || entry->descriptor != left || !live_.range_table.has_gap_after(left)) {
    return {};
  }
  return create_replacement({.start = left.end, .version = left.version, .voters = {command.node}}, allocate_ids(1),
                            command.further);
}

/// Replaces the range `lost` with a new one that extends to the start of the next range in the table. So it also covers
/// any ranges that were split off `lost` but never reported to the table.
RangeId RangeTableStateMachine::create_replacement(Descriptor replacement, RangeId lost,
                                                   const std::vector<Replacement>& further) {
  const auto& entries = live_.range_table.ranges;
  const auto next = entries.upper_bound(replacement.start);
  const RangeId id = allocate_ids(1);
  replacement.id = id;
  replacement.end = next == entries.end() ? std::string() : next->first;
  replacement.version += kVersionsOfLostRange;
  replacement.members_index = LogIndex(1);
  set_gone(lost, /*is_replaced=*/true);
  for (const Replacement& other : further) {
    if (other.start > replacement.start && replacement.contains(other.start)) {
      const Descriptor rest{.id = allocate_ids(1),
                            .start = other.start,
                            .end = std::exchange(replacement.end, other.start),
                            .version = replacement.version,
                            .voters = {other.node},
                            .members_index = LogIndex(1)};
      set_entry({.descriptor = std::exchange(replacement, rest), .is_bootstrapped = true, .replaced_range = lost});
    }
  }
  set_entry({.descriptor = std::move(replacement), .is_bootstrapped = true, .replaced_range = lost});
  return id;
}

RangeId RangeTableStateMachine::allocate_ids(std::uint64_t count) {
  RangeId& next = live_.range_table.next_id;
  next = std::max(next, ids_.first);
  if (count >= ids_.end.value() - next.value()) {
    return {};
  }
  const RangeId first = std::exchange(next, RangeId(next.value() + count));
  save(kNextIdRecord, 0, codec::encode_message(live_.range_table, kNextIdFields));
  return first;
}

void RangeTableStateMachine::set_entry(RangeEntry entry) {
  const RangeId id = entry.descriptor.id;
  save(kRangeRecord, id.value(), encode_entry(entry));
  insert_entry(std::move(entry), live_.range_table);
  observer_.on_entry_changed(id);
}

void RangeTableStateMachine::set_gone(RangeId range, bool is_replaced) {
  RangeTable& range_table = live_.range_table;
  if (const RangeEntry* entry = range_table.find(range); entry != nullptr) {
    range_table.ranges.erase(range_table.ranges.find(entry->descriptor.start));
    range_table.by_id.erase(range);
  }
  range_table.gone.insert(range);
  live_.newly_gone[range] = live_.applied;
  if (is_replaced) {
    range_table.replaced.insert(range);
  }
  save(kRangeRecord, range.value(), codec::encode_message(is_replaced, kGoneRangeFields));
  observer_.on_entry_changed(range);
}

// ---- records ------------------------------------------------------------------------------------------------

Buffer RangeTableStateMachine::key_of(char kind, std::uint64_t id) const {
  codec::Writer key;
  key.bytes(group::RecordSpace{group_, live_.generation}.first().view());
  key.u8(static_cast<std::uint8_t>(kind));
  key.u64(id);
  return key.take_buffer();
}

void RangeTableStateMachine::save(char kind, std::uint64_t id, std::string value) {
  unsaved_.push_back({live_.applied, {.key = key_of(kind, id), .value = Buffer::adopt(std::move(value))}});
}

LogIndex RangeTableStateMachine::collect(LogIndex durable, env::RecordBatch& batch) {
  for (; !unsaved_.empty() && unsaved_.front().first <= durable; unsaved_.pop_front()) {
    batch.ops.push_back(std::move(unsaved_.front().second));
  }
  batch.put(key_of(kAppliedRecord, 0), codec::encode_to_buffer(durable, kAppliedFields));
  return durable;
}

Status RangeTableStateMachine::load(ByteView key, ByteView value, State& state) {
  codec::Reader in(key);
  const auto kind = static_cast<char>(in.u8());
  const std::uint64_t id = in.u64();
  bool is_valid = in.ok();
  if (kind == kAppliedRecord) {
    is_valid = is_valid && codec::decode_into(value, state.applied, kAppliedFields);
  } else if (kind == kNextIdRecord) {
    is_valid = is_valid && codec::decode_into(value, state.range_table, kNextIdFields);
  } else if (kind == kRangeRecord) {
    is_valid = is_valid && load_range(RangeId(id), value, state.range_table);
  } else if (kind == kEndsRecord) {
    is_valid = is_valid && codec::decode_into(value, state.range_table.ends[RangeId(id)], kEndsFields);
  } else if (kind == kTransactionsRecord) {
    std::optional<TransactionState> transactions = decode_transaction_state(value);
    is_valid = is_valid && transactions.has_value();
    state.range_table.transactions = std::move(transactions).value_or(TransactionState());
  } else if (std::optional<NodeEntry> node = decode_node(value); kind == kNodeRecord && node) {
    state.range_table.nodes[NodeId(id)] = std::move(*node);
  } else {
    is_valid = false;
  }
  if (!is_valid) {
    return fail(ErrorCode::newer_format, "the range table has a record of kind " + std::to_string(int{kind}) +
                                             " that is not readable: another version of the program wrote it");
  }
  return {};
}

Result<LogIndex> RangeTableStateMachine::recover(Generation generation) {
  live_ = {.generation = generation};
  const group::RecordSpace space{group_, generation};
  const std::unique_ptr<env::RecordCursor> cursor = records_.scan(space.first().view(), space.end_key().view());
  for (; cursor->valid(); cursor->next()) {
    QUORATE_TRY(load(cursor->key().substr(group::kSpaceBytes), cursor->value(), live_));
  }
  QUORATE_TRY(cursor->status());
  return live_.applied;
}

void RangeTableStateMachine::adopt_restored() {
  live_ = std::exchange(restored_, {});
  unsaved_.clear();
  observer_.on_replaced();
}

/// The nodes' records are left out. They may gain fields, which a replica of an older version drops.
void RangeTableStateMachine::open_view(const std::shared_ptr<group::StateView>& view) {
  view->name_of = [](ByteView key, ByteView& /*value*/) -> std::string {
    switch (key.front()) {
      case kNextIdRecord: return "the next range id";
      case kRangeRecord: return "the entry of range " + std::to_string(codec::Reader(key.substr(1)).u64());
      case kEndsRecord: return "the last history of range " + std::to_string(codec::Reader(key.substr(1)).u64());
      case kTransactionsRecord: return "the timestamps and safe points";
      default: return {};
    }
  };
}

void RangeTableStateMachine::hash_into(Hasher& hasher) const {
  const RangeTable& range_table = live_.range_table;
  hasher.add(range_table.next_id);
  if (range_table.founding_id != 0) {
    hasher.add(range_table.founding_id);
  }
  for (const auto& [start, entry] : range_table.ranges) {
    hasher.add(encode_entry(entry));
  }
  for (const RangeId range : range_table.gone) {
    hasher.add(range);
  }
  for (const auto& [range, histories] : range_table.ends) {
    hasher.add(codec::encode_message(histories, kEndsFields));
  }
  for (const auto& [id, node] : range_table.nodes) {
    hasher.add(encode_node(node));
  }
  if (const std::string transactions = encode_transaction_state(range_table.transactions); !transactions.empty()) {
    hasher.add(transactions);
  }
}

}  // namespace quorate::ranges
