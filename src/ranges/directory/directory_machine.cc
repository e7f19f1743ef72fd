#include "ranges/directory/directory_machine.h"

#include <algorithm>
#include <memory>

#include "base/assert.h"
#include "base/injected_bug.h"
#include "base/match.h"
#include "codec/field_writer.h"
#include "codec/proto_fields.h"
#include "codec/reader.h"
#include "codec/writer.h"

namespace quorate::ranges {
namespace {

constexpr char kAppliedRecord = 'a';
constexpr char kNextIdRecord = 'i';
constexpr char kNodeRecord = 'n';
constexpr char kRangeRecord = 'r';
constexpr char kTransactionsRecord = 't';

/// A range that replaces a lost one gets a version above those of all splits that the lost one has not reported.
constexpr std::uint64_t kVersionsOfLostRange = 1U << 20;

std::string encode_entry(const RangeEntry& entry) {
  codec::FieldWriter out;
  out.bytes(1, encode_descriptor(entry.descriptor));
  return out.number_if_set(2, entry.is_founded).number_if_set(3, entry.heir_of.value()).take();
}

void insert_entry(RangeEntry entry, Directory& directory) {
  const RangeId id = entry.descriptor.id;
  RangeEntry& stored = directory.ranges[entry.descriptor.start];
  stored = std::move(entry);
  directory.by_id[id] = &stored;
}

bool load_range(RangeId id, ByteView value, Directory& directory) {
  ByteView encoded;
  RangeEntry entry;
  std::uint64_t heir_of = 0;
  bool is_replaced = false;
  if (!codec::read_fields<1, 2, 3, 4>(value, encoded, entry.is_founded, heir_of, is_replaced)) {
    return false;
  }
  if (encoded.empty()) {
    directory.gone.insert(id);
    if (is_replaced) {
      directory.replaced.insert(id);
    }
    return true;
  }
  std::optional<Descriptor> descriptor = decode_descriptor(encoded);
  if (!descriptor || descriptor->id != id || directory.ranges.contains(descriptor->start)) {
    return false;
  }
  entry.descriptor = std::move(*descriptor);
  entry.heir_of = RangeId(heir_of);
  insert_entry(std::move(entry), directory);
  return true;
}

}  // namespace

// ---- commands -----------------------------------------------------------------------------------------------

state::Execution DirectoryMachine::apply(const EntryId& id, const Buffer& command, state::Work& work,
                                         Callback<> /*ready*/) {
  live_.applied = id.index;
  const std::size_t before = unsaved_.size();
  if (const Result<state::Command> outer = state::decode_command(command.view())) {
    std::optional<DirectoryCommand> inner = decode_directory_command(outer->request);
    observer_.on_executed(outer->header.request, inner ? execute(*inner) : RangeId());
  }
  work.spend(1 + unsaved_.size() - before);
  return state::Execution::done;
}

RangeId DirectoryMachine::execute(DirectoryCommand& command) {
  const Directory& directory = live_.directory;
  RangeId result;
  std::visit(Match{[&](Register& one) {
                     const auto known = directory.nodes.find(one.node.id);
                     one.node.is_draining = known != directory.nodes.end() && known->second.is_draining;
                     one.node.is_new = known == directory.nodes.end() ? !directory.ranges.empty()
                                                                      : known->second.is_new && !one.has_joined;
                     set_node(std::move(one.node));
                   },
                   [&](SetDraining& one) {
                     if (const auto known = directory.nodes.find(one.node); known != directory.nodes.end()) {
                       NodeEntry node = known->second;
                       node.is_draining = one.is_draining;
                       set_node(std::move(node));
                     }
                   },
                   [&](FoundFirst& one) {
                     if (directory.ranges.empty()) {
                       set_entry({.descriptor = {.id = take_ids(1),
                                                 .version = 1,
                                                 .voters = std::move(one.voters),
                                                 .members_index = LogIndex(1)},
                                  .is_founded = true});
                     }
                   },
                   [&](Report& one) {
                     for (Descriptor& range : one.ranges) {
                       report(std::move(range));
                     }
                   },
                   [&](TakeIds& one) { result = take_ids(one.count); }, [&](Replace& one) { result = replace(one); },
                   [&](FillGap& one) { result = fill_gap(one); },
                   [&](TransactionCommand& one) { execute(one, live_.directory.transactions); }},
             command);
  return result;
}

void DirectoryMachine::execute(const TransactionCommand& command, TransactionState& state) {
  state.execute(command);
  save(kTransactionsRecord, 0, encode_transaction_state(state));
  observer_.on_transactions_changed();
}

void DirectoryMachine::set_node(NodeEntry node) {
  save(kNodeRecord, node.id.value(), encode_node(node));
  const NodeId id = node.id;
  live_.directory.nodes[id] = std::move(node);
  observer_.on_nodes_changed();
}

/// A range keeps its first key. So it is gone if and only if a later descriptor of another range has that key.
void DirectoryMachine::report(Descriptor range) {
  const Directory& directory = live_.directory;
  if (!directory.lacks(range) &&
      !(QUORATE_INJECTED_BUG(directory_takes_old_report) && directory.find(range.id) != nullptr)) {
    return;
  }
  if (const RangeEntry* owner = directory.find(range.start); owner != nullptr && owner->descriptor.id != range.id &&
                                                             owner->descriptor.contains(range.start) &&
                                                             owner->descriptor.version >= range.version) {
    set_gone(range.id, /*is_replaced=*/false);
    return;
  }
  for (auto inside = directory.ranges.lower_bound(range.start);
       inside != directory.ranges.end() && range.contains(inside->first);) {
    const Descriptor& other = (inside++)->second.descriptor;
    if (other.id != range.id && other.version < range.version) {
      set_gone(other.id, /*is_replaced=*/false);
    }
  }
  set_entry({.descriptor = std::move(range)});
}

RangeId DirectoryMachine::replace(const Replace& command) {
  const RangeEntry* entry = live_.directory.find(command.lost.id);
  if (entry == nullptr || entry->descriptor.is_later_than(command.lost)) {
    return {};
  }
  return found_heir({.start = entry->descriptor.start,
                     .version = command.lost.version,
                     .voters = {command.survivor},
                     .is_split_by_hand = entry->descriptor.is_split_by_hand},
                    command.lost.id, command.further);
}

/// Nobody knows the id of the lost child, so an unused one stands for it.
RangeId DirectoryMachine::fill_gap(const FillGap& command) {
  const Descriptor& left = command.left;
  const RangeEntry* entry = live_.directory.find(left.id);
  if (entry == nullptr || entry->descriptor != left || !live_.directory.has_gap_after(left)) {
    return {};
  }
  return found_heir({.start = left.end, .version = left.version, .voters = {command.node}}, take_ids(1),
                    command.further);
}

/// The new ranges end where the next entry begins. So they also get the keys of children that were never reported.
RangeId DirectoryMachine::found_heir(Descriptor heir, RangeId lost, const std::vector<Heir>& further) {
  const auto& entries = live_.directory.ranges;
  const auto next = entries.upper_bound(heir.start);
  const RangeId id = take_ids(1);
  heir.id = id;
  heir.end = next == entries.end() ? std::string() : next->first;
  heir.version += kVersionsOfLostRange;
  heir.members_index = LogIndex(1);
  set_gone(lost, /*is_replaced=*/true);
  for (const Heir& other : further) {
    if (other.start > heir.start && heir.contains(other.start)) {
      const Descriptor rest{.id = take_ids(1),
                            .start = other.start,
                            .end = std::exchange(heir.end, other.start),
                            .version = heir.version,
                            .voters = {other.node},
                            .members_index = LogIndex(1)};
      set_entry({.descriptor = std::exchange(heir, rest), .is_founded = true, .heir_of = lost});
    }
  }
  set_entry({.descriptor = std::move(heir), .is_founded = true, .heir_of = lost});
  return id;
}

RangeId DirectoryMachine::take_ids(std::uint64_t count) {
  RangeId& next = live_.directory.next_id;
  next = std::max(next, ids_.first);
  if (count >= ids_.end.value() - next.value()) {
    return {};
  }
  const RangeId first = std::exchange(next, RangeId(next.value() + count));
  save(kNextIdRecord, 0, codec::FieldWriter().number(1, next.value()).take());
  return first;
}

void DirectoryMachine::set_entry(RangeEntry entry) {
  const RangeId id = entry.descriptor.id;
  save(kRangeRecord, id.value(), encode_entry(entry));
  insert_entry(std::move(entry), live_.directory);
  observer_.on_entry_changed(id);
}

void DirectoryMachine::set_gone(RangeId range, bool is_replaced) {
  Directory& directory = live_.directory;
  if (const RangeEntry* entry = directory.find(range); entry != nullptr) {
    directory.ranges.erase(directory.ranges.find(entry->descriptor.start));
    directory.by_id.erase(range);
  }
  directory.gone.insert(range);
  live_.newly_gone[range] = live_.applied;
  if (is_replaced) {
    directory.replaced.insert(range);
  }
  save(kRangeRecord, range.value(), codec::FieldWriter().flag(4, is_replaced).take());
  observer_.on_entry_changed(range);
}

// ---- records ------------------------------------------------------------------------------------------------

Buffer DirectoryMachine::key_of(char kind, std::uint64_t id) const {
  codec::Writer key;
  key.bytes(state::RecordSpace{group_, live_.generation}.first().view());
  key.u8(static_cast<std::uint8_t>(kind));
  key.u64(id);
  return key.take_buffer();
}

void DirectoryMachine::save(char kind, std::uint64_t id, std::string value) {
  unsaved_.push_back({live_.applied, {.key = key_of(kind, id), .value = Buffer::adopt(std::move(value))}});
}

LogIndex DirectoryMachine::collect(LogIndex durable, env::RecordBatch& batch) {
  for (; !unsaved_.empty() && unsaved_.front().first <= durable; unsaved_.pop_front()) {
    batch.ops.push_back(std::move(unsaved_.front().second));
  }
  batch.put(key_of(kAppliedRecord, 0), codec::FieldWriter().number(1, durable.value()).take_buffer());
  return durable;
}

Status DirectoryMachine::load(ByteView key, ByteView value, State& state) {
  codec::Reader in(key);
  const auto kind = static_cast<char>(in.u8());
  const std::uint64_t id = in.u64();
  std::uint64_t number = 0;
  bool is_valid = in.ok() && codec::read_fields<1>(value, number);
  if (kind == kAppliedRecord) {
    state.applied = LogIndex(number);
  } else if (kind == kNextIdRecord) {
    state.directory.next_id = RangeId(number);
  } else if (kind == kRangeRecord) {
    is_valid = is_valid && load_range(RangeId(id), value, state.directory);
  } else if (kind == kTransactionsRecord) {
    std::optional<TransactionState> transactions = decode_transaction_state(value);
    is_valid = is_valid && transactions.has_value();
    state.directory.transactions = std::move(transactions).value_or(TransactionState());
  } else if (std::optional<NodeEntry> node = decode_node(value); kind == kNodeRecord && node) {
    state.directory.nodes[NodeId(id)] = std::move(*node);
  } else {
    is_valid = false;
  }
  if (!is_valid) {
    return fail(ErrorCode::newer_format, "the directory of ranges has a record of kind " + std::to_string(int{kind}) +
                                             " that is not readable: another version of the program wrote it");
  }
  return {};
}

Result<LogIndex> DirectoryMachine::recover(Generation generation) {
  live_ = {.generation = generation};
  const state::RecordSpace space{group_, generation};
  const std::unique_ptr<env::RecordCursor> cursor = records_.scan(space.first().view(), space.end_key().view());
  for (; cursor->valid(); cursor->next()) {
    QUORATE_TRY(load(cursor->key().substr(state::kSpaceBytes), cursor->value(), live_));
  }
  QUORATE_TRY(cursor->status());
  return live_.applied;
}

void DirectoryMachine::adopt_restored() {
  live_ = std::exchange(restored_, {});
  unsaved_.clear();
  observer_.on_replaced();
}

void DirectoryMachine::hash_into(Hasher& hasher) const {
  const Directory& directory = live_.directory;
  hasher.add(directory.next_id);
  for (const auto& [start, entry] : directory.ranges) {
    hasher.add(encode_entry(entry));
  }
  for (const RangeId range : directory.gone) {
    hasher.add(range);
  }
  for (const auto& [id, node] : directory.nodes) {
    hasher.add(encode_node(node));
  }
  if (const std::string transactions = encode_transaction_state(directory.transactions); !transactions.empty()) {
    hasher.add(transactions);
  }
}

}  // namespace quorate::ranges
