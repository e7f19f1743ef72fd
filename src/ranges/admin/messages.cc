#include "ranges/admin/messages.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "base/match.h"
#include "codec/field_writer.h"
#include "codec/proto_fields.h"

namespace quorate::ranges {
namespace {

/// Passes each value of a repeated field to `read`, which returns false if the value is malformed.
template <class Read>
bool read_repeated(ByteView message, std::uint32_t number, Read read) {
  codec::FieldReader field(message);
  while (field.next()) {
    if (field.is_bytes(number) && !read(field.bytes())) {
      return false;
    }
  }
  return field.ok();
}

void write_node_ids(codec::FieldWriter& message, std::uint32_t number, const std::vector<NodeId>& nodes) {
  for (const NodeId node : nodes) {
    message.number(number, node.value());
  }
}

/// Ascending, and each once.
std::vector<NodeId> read_node_ids(ByteView message, std::uint32_t number) {
  std::vector<NodeId> nodes;
  for (codec::FieldReader field(message); field.next();) {
    if (field.is_varint(number)) {
      nodes.emplace_back(field.value());
    }
  }
  std::ranges::sort(nodes);
  nodes.erase(std::unique(nodes.begin(), nodes.end()), nodes.end());
  return nodes;
}

std::string step_fields(const Step& step) {
  codec::FieldWriter message;
  write_node_ids(message.number(1, std::to_underlying(step.kind)).number(2, step.range.value()), 3, step.voters);
  return message.number(4, step.leader.value()).number(5, step.source.value()).bytes(6, step.why).take();
}

std::optional<Step> step_of_fields(ByteView message) {
  std::uint64_t kind = 0;
  std::uint64_t range = 0;
  std::uint64_t leader = 0;
  std::uint64_t source = 0;
  std::string why;
  if (!codec::read_fields<1, 2, 4, 5, 6>(message, kind, range, leader, source, why) || kind == 0 ||
      kind > std::to_underlying(Step::Kind::merge)) {
    return std::nullopt;
  }
  return Step{.kind = static_cast<Step::Kind>(kind),
              .range = RangeId(range),
              .voters = read_node_ids(message, 3),
              .leader = NodeId(leader),
              .source = RangeId(source),
              .why = std::move(why)};
}

std::optional<Order> split_of_fields(ByteView message) {
  SplitOrder split;
  const bool is_read = read_repeated(message, 1, [&split](ByteView key) {
    split.keys.emplace_back(key);
    return true;
  });
  return is_read && codec::read_fields<2>(message, split.is_by_hand) ? std::optional<Order>(std::move(split))
                                                                     : std::nullopt;
}

}  // namespace

std::string encode_call(const NodeList& list) {
  codec::FieldWriter message;
  for (const NodeTotals& totals : list.nodes) {
    const NodeView& node = totals.node;
    codec::FieldWriter one;
    one.number(1, node.id.value()).bytes(2, node.name).bytes(3, node.zone).bytes(4, node.host);
    one.number(5, std::to_underlying(node.health)).flag(6, node.is_draining).bytes(7, totals.address);
    one.number(8, totals.replicas).number(9, totals.leaders).number(10, totals.size_bytes).number(11, totals.load);
    message.bytes(1, one.take());
  }
  return message.number(2, list.replicas).number(3, list.ranges).take();
}

std::optional<NodeList> decode_node_list(ByteView bytes) {
  NodeList list;
  const bool is_read = read_repeated(bytes, 1, [&list](ByteView one) {
    NodeTotals& totals = list.nodes.emplace_back();
    NodeView& node = totals.node;
    std::uint64_t id = 0;
    std::uint8_t health = 0;
    const bool is_whole = codec::read_fields<1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11>(
        one, id, node.name, node.zone, node.host, health, node.is_draining, totals.address, totals.replicas,
        totals.leaders, totals.size_bytes, totals.load);
    node.id = NodeId(id);
    node.health = static_cast<NodeView::Health>(health);
    return is_whole;
  });
  return is_read && codec::read_fields<2, 3>(bytes, list.replicas, list.ranges) ? std::optional(std::move(list))
                                                                                : std::nullopt;
}

std::string encode_call(const ListQuery& query) {
  return codec::FieldWriter().bytes(1, query.from).number(2, query.range.value()).number(3, query.limit).take();
}

std::optional<ListQuery> decode_list_query(ByteView bytes) {
  ListQuery query;
  std::uint64_t range = 0;
  const bool is_read = codec::read_fields<1, 2, 3>(bytes, query.from, range, query.limit);
  query.range = RangeId(range);
  return is_read ? std::optional(std::move(query)) : std::nullopt;
}

std::string encode_call(const RangeList& list) {
  codec::FieldWriter message;
  for (const RangeReport& range : list.ranges) {
    codec::FieldWriter one;
    one.bytes(1, encode_descriptor(range.descriptor)).number(2, range.left.value()).number(3, range.leader.value());
    one.number(4, range.size_bytes).number(5, range.load).number(6, std::to_underlying(range.condition));
    for (const NodeId voter : range.pending) {
      one.number(8, voter.value());
    }
    message.bytes(1, one.bytes_if_set(7, range.step ? step_fields(*range.step) : "").take());
  }
  return message.bytes(2, list.next).take();
}

std::optional<RangeList> decode_range_list(ByteView bytes) {
  RangeList list;
  const bool is_read = read_repeated(bytes, 1, [&list](ByteView one) {
    RangeReport& range = list.ranges.emplace_back();
    ByteView encoded;
    ByteView step;
    std::uint64_t left = 0;
    std::uint64_t leader = 0;
    std::uint8_t condition = 0;
    const bool is_whole = codec::read_fields<1, 2, 3, 4, 5, 6, 7>(one, encoded, left, leader, range.size_bytes,
                                                                  range.load, condition, step);
    const std::optional<Descriptor> descriptor = decode_descriptor(encoded);
    range.descriptor = descriptor.value_or(Descriptor());
    range.left = RangeId(left);
    range.leader = NodeId(leader);
    range.condition = static_cast<Condition>(condition);
    range.step = step_of_fields(step);
    for (codec::FieldReader field(one); field.next();) {
      if (field.is_varint(8)) {
        range.pending.emplace_back(field.value());
      }
    }
    return is_whole && descriptor.has_value();
  });
  return is_read && codec::read_fields<2>(bytes, list.next) ? std::optional(std::move(list)) : std::nullopt;
}

std::string encode_call(const MapQuery& query) {
  return codec::FieldWriter().number(1, query.first).number(2, query.count).number(3, query.columns).take();
}

std::optional<MapQuery> decode_map_query(ByteView bytes) {
  MapQuery query;
  return codec::read_fields<1, 2, 3>(bytes, query.first, query.count, query.columns) ? std::optional(query)
                                                                                     : std::nullopt;
}

std::string encode_call(const Order& order) {
  codec::FieldWriter own;
  codec::FieldWriter message;
  std::visit(Match{[&](const SplitOrder& split) {
                     for (const std::string& key : split.keys) {
                       own.bytes(1, key);
                     }
                     message.bytes(1, own.flag(2, split.is_by_hand).take());
                   },
                   [&](const StepOrder& step) { message.bytes(2, step_fields(step.step)); },
                   [&](const DrainOrder& drain) {
                     message.bytes(3, own.number(1, drain.node.value()).flag(2, drain.is_draining).take());
                   },
                   [&](const RecoverOrder& recover) {
                     write_node_ids(own.number(1, recover.range.value()), 3, recover.lost);
                     message.bytes(4, own.take());
                   }},
             order);
  return message.take();
}

std::optional<Order> decode_order_call(ByteView bytes) {
  codec::FieldReader field(bytes);
  std::uint64_t first = 0;
  std::uint64_t second = 0;
  if (!field.next() || field.type() != codec::WireType::bytes ||
      !codec::read_fields<1, 2>(field.bytes(), first, second)) {
    return std::nullopt;
  }
  switch (field.number()) {
    case 1: return split_of_fields(field.bytes());
    case 2: {
      std::optional<Step> step = step_of_fields(field.bytes());
      return step ? std::optional<Order>(StepOrder{std::move(*step)}) : std::nullopt;
    }
    case 3: return DrainOrder{.node = NodeId(first), .is_draining = second != 0};
    case 4: return RecoverOrder{.range = RangeId(first), .lost = read_node_ids(field.bytes(), 3)};
    default: return std::nullopt;
  }
}

std::string encode_call(const RecoveryPlan& plan) {
  return codec::FieldWriter().number(1, plan.range.value()).bytes(2, encode_copies(plan.copies)).take();
}

std::optional<RecoveryPlan> decode_recovery_plan(ByteView bytes) {
  std::uint64_t range = 0;
  ByteView encoded;
  std::optional<std::vector<Copy>> copies =
      codec::read_fields<1, 2>(bytes, range, encoded) ? decode_copies(encoded) : std::nullopt;
  return copies ? std::optional(RecoveryPlan{RangeId(range), std::move(*copies)}) : std::nullopt;
}

std::string encode_call(const LoadPiece& piece) {
  return codec::FieldWriter()
      .number(1, piece.upload)
      .number(2, piece.offset)
      .bytes(3, piece.bytes)
      .flag(4, piece.is_last)
      .number_if_set(5, piece.start_ts)
      .take();
}

std::optional<LoadPiece> decode_load_piece(ByteView bytes) {
  LoadPiece piece;
  return codec::read_fields<1, 2, 3, 4, 5>(bytes, piece.upload, piece.offset, piece.bytes, piece.is_last,
                                           piece.start_ts)
             ? std::optional(piece)
             : std::nullopt;
}

std::string encode_pairs(std::span<const Pair> pairs) {
  codec::FieldWriter message;
  for (const Pair& pair : pairs) {
    message.bytes(
        1,
        codec::FieldWriter().bytes(1, pair.key.view()).bytes(2, pair.value.view()).number_if_set(3, pair.ttl_s).take());
  }
  return message.take();
}

std::optional<std::vector<Pair>> decode_pairs(const Buffer& bytes) {
  const auto share = [&bytes](ByteView part) { return part.empty() ? Buffer() : bytes.slice_of(part); };
  std::vector<Pair> pairs;
  const bool is_read = read_repeated(bytes.view(), 1, [&](ByteView one) {
    ByteView key;
    ByteView value;
    std::uint64_t ttl_s = 0;
    if (!codec::read_fields<1, 2, 3>(one, key, value, ttl_s)) {
      return false;
    }
    pairs.push_back({share(key), share(value), ttl_s});
    return true;
  });
  return is_read ? std::optional(std::move(pairs)) : std::nullopt;
}

}  // namespace quorate::ranges
