#include "ranges/directory/commands.h"

#include <algorithm>
#include <utility>

#include "base/match.h"
#include "codec/field_writer.h"
#include "codec/proto_fields.h"

namespace quorate::ranges {
namespace {

/// The number of a command's field is its position in DirectoryCommand, from 1.
enum CommandField : std::uint32_t {
  kRegister = 1,
  kSetDraining,
  kFoundFirst,
  kReport,
  kTakeIds,
  kReplace,
  kFillGap,
  kOfTransactions
};

std::optional<DirectoryCommand> decode_found_first(ByteView bytes) {
  FoundFirst found;
  for (codec::FieldReader field(bytes); field.next();) {
    if (field.is_varint(1)) {
      found.voters.emplace_back(field.value());
    }
  }
  if (found.voters.empty() || !std::ranges::is_sorted(found.voters)) {
    return std::nullopt;
  }
  return found;
}

std::optional<DirectoryCommand> decode_range_report(ByteView bytes) {
  Report report;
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

void write_heirs(const Descriptor& range, NodeId first, const std::vector<Heir>& further, codec::FieldWriter& out) {
  out.bytes(1, encode_descriptor(range)).number(2, first.value());
  for (const Heir& heir : further) {
    out.bytes(3, codec::FieldWriter().bytes(1, heir.start).number(2, heir.node.value()).take());
  }
}

std::vector<Heir> read_further_heirs(ByteView bytes) {
  std::vector<Heir> heirs;
  for (codec::FieldReader field(bytes); field.next();) {
    std::string start;
    std::uint64_t node = 0;
    if (field.is_bytes(3) && codec::read_fields<1, 2>(field.bytes(), start, node) && node != 0) {
      heirs.push_back({std::move(start), NodeId(node)});
    }
  }
  return heirs;
}

}  // namespace

std::string encode_node(const NodeEntry& node) {
  codec::FieldWriter out;
  out.number(1, node.id.value()).bytes(2, node.name).bytes(3, node.address).bytes_if_set(4, node.zone);
  return out.bytes_if_set(5, node.host).number_if_set(6, node.is_draining).number_if_set(7, node.is_new).take();
}

std::optional<NodeEntry> decode_node(ByteView bytes) {
  NodeEntry node;
  std::uint64_t id = 0;
  if (!codec::read_fields<1, 2, 3, 4, 5, 6, 7>(bytes, id, node.name, node.address, node.zone, node.host,
                                               node.is_draining, node.is_new) ||
      id == 0) {
    return std::nullopt;
  }
  node.id = NodeId(id);
  return node;
}

Buffer encode_directory_command(const DirectoryCommand& command) {
  codec::FieldWriter out;
  std::visit(Match{[&](const Register& one) { out.bytes(1, encode_node(one.node)).number_if_set(2, one.has_joined); },
                   [&](const SetDraining& one) { out.number(1, one.node.value()).flag(2, one.is_draining); },
                   [&](const FoundFirst& one) {
                     for (const NodeId voter : one.voters) {
                       out.number(1, voter.value());
                     }
                   },
                   [&](const Report& one) {
                     for (const Descriptor& range : one.ranges) {
                       out.bytes(1, encode_descriptor(range));
                     }
                   },
                   [&](const TakeIds& one) { out.number(1, one.count); },
                   [&](const Replace& one) { write_heirs(one.lost, one.survivor, one.further, out); },
                   [&](const FillGap& one) { write_heirs(one.left, one.node, one.further, out); },
                   [&](const TransactionCommand& one) { out.bytes(1, encode_transaction_command(one)); }},
             command);
  return codec::FieldWriter().bytes(static_cast<std::uint32_t>(command.index() + 1), out.take()).take_buffer();
}

std::optional<DirectoryCommand> decode_directory_command(ByteView bytes) {
  codec::FieldReader command(bytes);
  ByteView nested;
  std::uint64_t first = 0;
  std::uint64_t second = 0;
  if (!command.next() || command.type() != codec::WireType::bytes ||
      !codec::read_fields<1, 1, 2>(command.bytes(), nested, first, second)) {
    return std::nullopt;
  }
  switch (command.number()) {
    case kRegister:
      if (std::optional<NodeEntry> node = decode_node(nested)) {
        return Register{std::move(*node), second != 0};
      }
      return std::nullopt;
    case kSetDraining: return SetDraining{NodeId(first), second != 0};
    case kFoundFirst: return decode_found_first(command.bytes());
    case kReport: return decode_range_report(command.bytes());
    case kTakeIds: return TakeIds{first};
    case kReplace:
      if (std::optional<Descriptor> lost = decode_descriptor(nested); lost && second != 0) {
        return Replace{std::move(*lost), NodeId(second), read_further_heirs(command.bytes())};
      }
      return std::nullopt;
    case kFillGap:
      if (std::optional<Descriptor> left = decode_descriptor(nested); left && second != 0) {
        return FillGap{std::move(*left), NodeId(second), read_further_heirs(command.bytes())};
      }
      return std::nullopt;
    case kOfTransactions:
      if (std::optional<TransactionCommand> one = decode_transaction_command(nested)) {
        return DirectoryCommand(std::move(*one));
      }
      return std::nullopt;
    default: return std::nullopt;
  }
}

}  // namespace quorate::ranges
