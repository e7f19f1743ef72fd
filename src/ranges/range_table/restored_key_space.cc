#include "ranges/range_table/restored_key_space.h"

#include <algorithm>
#include <utility>

#include "codec/writer.h"
#include "ranges/mvcc/key_encoding.h"
#include "ranges/range_table/range_table_state_machine.h"

namespace quorate::ranges {
namespace {

/// Placement later adapts the ranges to --range-replicas and to the members' labels.
constexpr std::size_t kRestoredReplicas = 3;
constexpr std::size_t kRestoredRecordsAtOnce = 32;

struct UnobservedTable final : RangeTableObserver {
  void on_command_applied(const group::RequestOrigin&, RangeId) override {}
  void on_entry_changed(RangeId) override {}
  void on_nodes_changed() override {}
  void on_replaced() override {}
};

}  // namespace

RestoredKeySpace::RestoredKeySpace(Plan plan, env::RecordStore& records) : plan_(std::move(plan)), records_(records) {
  for (std::size_t i = 0; i < plan_.ranges.size(); ++i) {
    Descriptor& one = plan_.ranges[i];
    one.id = RangeId(ids_of(kind()).first.value() + i);
    one.end = i + 1 < plan_.ranges.size() ? plan_.ranges[i + 1].start : "";
    one.version = 1;
    one.members_index = LogIndex(1);
    for (std::size_t replica = 0; replica < std::min(kRestoredReplicas, plan_.members.size()); ++replica) {
      one.voters.push_back(plan_.members[(i + replica) % plan_.members.size()]);
    }
    std::ranges::sort(one.voters);
  }
}

Status RestoredKeySpace::add(ByteView user_key, const records::Value& value) {
  const std::string key = kind() == KeySpaceKind::raw ? std::string(user_key) : mvcc::encode_key(user_key);
  while (!range().end.empty() && key >= range().end) {
    end_range();
  }
  if (kind() == KeySpaceKind::raw) {
    put_pair(records::Kind::pair, key, value);
  } else {
    const mvcc::Outcome commit{plan_.timestamp - 1, plan_.timestamp};
    mvcc::Head head{.present = {commit.start_ts, commit.commit_ts, {value.bytes.size(), value.bytes}}, .last = commit};
    if (head.present.value.is_large()) {
      head.present.value.bytes = {};
      put_pair(records::Kind::history, mvcc::encode_record_key({key, mvcc::RecordKind::value, commit.start_ts}), value);
    }
    put_pair(records::Kind::pair, key, {.bytes = mvcc::encode_head(head)});
  }
  return batch_.ops.size() < kRestoredRecordsAtOnce ? Status() : records_.write(std::exchange(batch_, {}));
}

Status RestoredKeySpace::finish() {
  while (current_ < plan_.ranges.size()) {
    end_range();
  }
  put_table();
  return records_.write(std::move(batch_));
}

void RestoredKeySpace::put(records::Kind record_kind, ByteView key, Buffer value) {
  if (range().has_voter(plan_.self)) {
    const group::RecordSpace space{group_of(range().id), group::kFirstGeneration};
    batch_.put(Buffer::adopt(records::key_of(space.first(), record_kind, key)), std::move(value));
  }
}

void RestoredKeySpace::put_pair(records::Kind record_kind, ByteView key, const records::Value& value) {
  codec::Writer record;
  record.varint(static_cast<std::uint64_t>(value.expiry_ms));
  record.bytes(value.bytes);
  put(record_kind, key, record.take_buffer());
  estimates_.pair_bytes = key.size() + value.bytes.size();
  estimates_.size_bytes += estimates_.pair_bytes;
  estimates_.next_expiry_s = earlier_expiry(estimates_.next_expiry_s, value.expiry_s());
}

void RestoredKeySpace::end_range() {
  put(records::Kind::descriptor, {}, records::encode_descriptor_record({estimates_, range()}));
  put(records::Kind::applied, {}, records::encode_applied({LogIndex(1), std::exchange(estimates_, {})}));
  ++current_;
}

void RestoredKeySpace::put_table() {
  UnobservedTable observer;
  RangeTableStateMachine table(plan_.table, ids_of(kind()), records_, observer);
  const auto apply = [&table](const RangeTableCommand& command) {
    group::Work work;
    static_cast<void>(table.apply({LogIndex(1), Term(1)},
                                  group::encode_command({}, encode_range_table_command(command).view()), work, {}));
  };
  for (const NodeId member : plan_.members) {
    apply(RegisterNode{.node = {.id = member}});
  }
  apply(AllocateIds{plan_.ranges.size()});
  apply(ReportDescriptors{plan_.ranges});
  if (kind() == KeySpaceKind::transactional) {  // new timestamps are above the backup's, whatever the clocks say
    apply(TransactionCommand(ReserveWindow{
        .node = plan_.members.front(), .time_ms = mvcc::physical_ms_of(plan_.timestamp) + 1, .length_ms = 1}));
  }
  static_cast<void>(table.collect(LogIndex(1), batch_));
}

}  // namespace quorate::ranges
