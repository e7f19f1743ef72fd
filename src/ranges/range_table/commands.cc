#include "ranges/range_table/commands.h"

#include <algorithm>
#include <utility>

#include "base/match.h"
#include "codec/field_writer.h"
#include "codec/proto_fields.h"

namespace quorate::ranges {
namespace {

/// The number of a command's field is its position in RangeTableCommand, from 1.
enum CommandField : std::uint32_t {
  kRegisterNode = 1,
  kSetDraining,
  kBootstrapFirstRange,
  kReportDescriptors,
  kAllocateIds,
  kReplaceRange,
  kFillGap,
  kOfTransactions,
  kRecordEnd,
  kNoteRollback
};

std::optional<RangeTableCommand> decode_bootstrap_first_range(ByteView bytes) {
  BootstrapFirstRange found;
  for (codec::FieldReader field(bytes); field.next();) {
    if (field.is_varint(1)) {
      found.voters.emplace_back(field.value());
    } else if (field.is_varint(2)) {
      found.founding_id = field.value();
    }
  }
  if (found.voters.empty() || !std::ranges::is_sorted(found.voters)) {
    return std::nullopt;
  }
  return found;
}

std::optional<RangeTableCommand> decode_range_report(ByteView bytes) {
  ReportDescriptors report;
  for (codec::FieldReader field(bytes); field.next();) {
    if (!field.is_bytes(1)) {
      continue;
    }
    std::optional<Descriptor> range = decode_descriptor(field.bytes());
    if (!range) {
      return std::nullopt;
    }
    report.ranges.push_back(std::move(*range));
  }
  return report;
}

void write_replacements(const Descriptor& range, NodeId first, const std::vector<Replacement>& further,
                        codec::FieldWriter& out) {
  out.bytes(1, encode_descriptor(range)).number(2, first.value());
  for (const Replacement& replacement : further) {
    out.bytes(3, codec::FieldWriter().bytes(1, replacement.start).number(2, replacement.node.value()).take());
  }
}

std::vector<Replacement> read_further_replacements(ByteView bytes) {
  std::vector<Replacement> replacements;
  for (codec::FieldReader field(bytes); field.next();) {
    std::string start;
    std::uint64_t node = 0;
    if (field.is_bytes(3) && codec::read_fields<1, 2>(field.bytes(), start, node) && node != 0) {
      replacements.push_back({std::move(start), NodeId(node)});
    }
  }
  return replacements;
}

}  // namespace

std::string encode_node(const NodeEntry& node) {
  codec::FieldWriter out;
  out.number(1, node.id.value()).bytes(2, node.name).bytes(3, node.address).bytes_if_set(4, node.zone);
  out.bytes_if_set(5, node.host).number_if_set(6, node.is_draining).number_if_set(7, node.is_new);
  return out.number_if_set(8, node.has_seen_rollback).take();
}

std::optional<NodeEntry> decode_node(ByteView bytes) {
  NodeEntry node;
  std::uint64_t id = 0;
  if (!codec::read_fields<1, 2, 3, 4, 5, 6, 7, 8>(bytes, id, node.name, node.address, node.zone, node.host,
                                                  node.is_draining, node.is_new, node.has_seen_rollback) ||
      id == 0) {
    return std::nullopt;
  }
  node.id = NodeId(id);
  return node;
}

Buffer encode_range_table_command(const RangeTableCommand& command) {
  codec::FieldWriter out;
  std::visit(
      Match{[&](const RegisterNode& one) { out.bytes(1, encode_node(one.node)).number_if_set(2, one.has_joined); },
            [&](const SetDraining& one) { out.number(1, one.node.value()).flag(2, one.is_draining); },
            [&](const BootstrapFirstRange& one) {
              for (const NodeId voter : one.voters) {
                out.number(1, voter.value());
              }
              out.number_if_set(2, one.founding_id);
            },
            [&](const ReportDescriptors& one) {
              for (const Descriptor& range : one.ranges) {
                out.bytes(1, encode_descriptor(range));
              }
            },
            [&](const AllocateIds& one) { out.number(1, one.count); },
            [&](const ReplaceRange& one) { write_replacements(one.lost, one.survivor, one.further, out); },
            [&](const FillGap& one) { write_replacements(one.left, one.node, one.further, out); },
            [&](const TransactionCommand& one) { out.bytes(1, encode_transaction_command(one)); },
            [&](const RecordEnd& one) { out.bytes(1, one.history).number(2, one.range.value()); },
            [&](const NoteRollback& one) { out.number(1, one.node.value()); }},
      command);
  return codec::FieldWriter().bytes(static_cast<std::uint32_t>(command.index() + 1), out.take()).take_buffer();
}

std::optional<RangeTableCommand> decode_range_table_command(ByteView bytes) {
  codec::FieldReader command(bytes);
  ByteView nested;
  std::uint64_t first = 0;
  std::uint64_t second = 0;
  if (!command.next() || command.type() != codec::WireType::bytes ||
      !codec::read_fields<1, 1, 2>(command.bytes(), nested, first, second)) {
    return std::nullopt;
  }
  switch (command.number()) {
    case kRegisterNode:
      if (std::optional<NodeEntry> node = decode_node(nested)) {
        return RegisterNode{std::move(*node), second != 0};
      }
      return std::nullopt;
    case kSetDraining: return SetDraining{NodeId(first), second != 0};
    case kBootstrapFirstRange: return decode_bootstrap_first_range(command.bytes());
    case kReportDescriptors: return decode_range_report(command.bytes());
    case kAllocateIds: return AllocateIds{first};
    case kReplaceRange:
      if (std::optional<Descriptor> lost = decode_descriptor(nested); lost && second != 0) {
        return ReplaceRange{std::move(*lost), NodeId(second), read_further_replacements(command.bytes())};
      }
      return std::nullopt;
    case kFillGap:
      if (std::optional<Descriptor> left = decode_descriptor(nested); left && second != 0) {
        return FillGap{std::move(*left), NodeId(second), read_further_replacements(command.bytes())};
      }
      return std::nullopt;
    case kOfTransactions:
      if (std::optional<TransactionCommand> one = decode_transaction_command(nested)) {
        return RangeTableCommand(std::move(*one));
      }
      return std::nullopt;
    case kRecordEnd: return RecordEnd{RangeId(second), std::string(nested)};
    case kNoteRollback: return NoteRollback{NodeId(first)};
    default: return std::nullopt;
  }
}

}  // namespace quorate::ranges
