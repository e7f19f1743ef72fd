#include "ranges/range_table/commands.h"

#include <algorithm>

#include "base/match.h"
#include "codec/field_list.h"
#include "ranges/range_table/transaction_state.h"
#include "ranges/store/descriptor_fields.h"

namespace quorate::ranges {
namespace {

constexpr auto kNodeEntryFields = [](auto& field, auto& node) {
  field.in_order(node.id, node.name, node.address);
  field.if_set(4, node.zone);
  field.if_set(5, node.host);
  field.if_set(6, node.is_draining);
  field.if_set(7, node.is_new);
  field.if_set(8, node.has_seen_rollback);
  field.require([&] { return !node.id.is_none(); });
};
constexpr auto kReplacementFields = [](auto& field, auto& replacement) {
  field.in_order(replacement.start, replacement.node);
  field.require([&] { return !replacement.node.is_none(); });
};
/// ReplaceRange and FillGap have the same layout.
constexpr auto kNewRangesFields = [](auto& field, auto& range, auto& first_node, auto& further) {
  field(1, range, kDescriptorFields);
  field(2, first_node);
  field.each_readable(3, further, kReplacementFields);
  field.require([&] { return !range.id.is_none() && !first_node.is_none(); });
};

constexpr Match kRangeTableCommandFields{
    [](auto& field, codec::Is<RangeTableCommand> auto& command) {
      const bool is_known = field.one_of(1, command);
      field.require([is_known] { return is_known; });
    },
    [](auto& field, codec::Is<RegisterNode> auto& one) {
      field(1, one.node, kNodeEntryFields);
      field.if_set(2, one.has_joined);
      field.require_field(1);
    },
    [](auto& field, codec::Is<SetDraining> auto& one) { field.in_order(one.node, one.is_draining); },
    [](auto& field, codec::Is<BootstrapFirstRange> auto& one) {
      field(1, one.voters);
      field.if_set(2, one.founding_id);
      field.require([&] { return !one.voters.empty() && std::ranges::is_sorted(one.voters); });
    },
    [](auto& field, codec::Is<ReportDescriptors> auto& one) { field(1, one.ranges, kDescriptorFields); },
    [](auto& field, codec::Is<AllocateIds> auto& one) { field(1, one.count); },
    [](auto& field, codec::Is<ReplaceRange> auto& one) {
      kNewRangesFields(field, one.lost, one.survivor, one.further);
    },
    [](auto& field, codec::Is<FillGap> auto& one) { kNewRangesFields(field, one.left, one.node, one.further); },
    [](auto& field, codec::Is<TransactionCommand> auto& one) {
      field.nested(1, one, encode_transaction_command, decode_transaction_command);
    },
    [](auto& field, codec::Is<RecordEnd> auto& one) { field.in_order(one.history, one.range); },
    [](auto& field, codec::Is<NoteRollback> auto& one) { field(1, one.node); }};

}  // namespace

std::string encode_node(const NodeEntry& node) { return codec::encode_message(node, kNodeEntryFields); }

std::optional<NodeEntry> decode_node(ByteView bytes) {
  return codec::decode_message<NodeEntry>(bytes, kNodeEntryFields);
}

Buffer encode_range_table_command(const RangeTableCommand& command) {
  return codec::encode_to_buffer(command, kRangeTableCommandFields);
}

std::optional<RangeTableCommand> decode_range_table_command(ByteView bytes) {
  return codec::decode_message<RangeTableCommand>(bytes, kRangeTableCommandFields);
}

}  // namespace quorate::ranges
