#include "ranges/admin/messages.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "base/match.h"
#include "codec/field_list.h"
#include "ranges/store/descriptor_fields.h"

namespace quorate::ranges {
namespace {

void sort_unique(std::vector<NodeId>& nodes) {
  std::ranges::sort(nodes);
  nodes.erase(std::unique(nodes.begin(), nodes.end()), nodes.end());
}

/// The encoding of a Step in admin calls. Messages between nodes use a different one (service/messages.cc).
constexpr auto kOperatorStepFields = [](auto& field, auto& step) {
  field.up_to(1, step.kind, Step::Kind::merge);
  field(2, step.range);
  field(3, step.voters);
  field(4, step.leader);
  field(5, step.source);
  field(6, step.reason);
  field.require_field(1);
  field.require([&] { return step.kind >= Step::Kind::move; });
};

std::string encode_operator_step(const Step& step) { return codec::encode_message(step, kOperatorStepFields); }

std::optional<Step> decode_operator_step(ByteView bytes) {
  std::optional<Step> step = codec::decode_message<Step>(bytes, kOperatorStepFields);
  if (step) {
    sort_unique(step->voters);
  }
  return step;
}

constexpr auto kNodeTotalsFields = [](auto& field, auto& totals) {
  auto& node = totals.node;
  field.in_order(node.id, node.name, node.zone, node.host, node.health, node.is_draining, totals.address,
                 totals.replicas, totals.leaders, totals.size_bytes, totals.load);
};
constexpr auto kNodeListFields = [](auto& field, auto& list) {
  field(1, list.nodes, kNodeTotalsFields);
  field(2, list.replicas);
  field(3, list.ranges);
};
constexpr auto kListQueryFields = [](auto& field, auto& query) {
  field.in_order(query.from, query.range, query.limit);
};
constexpr auto kRangeReportFields = [](auto& field, auto& range) {
  field(1, range.descriptor, kDescriptorFields);
  field.require_field(1);
  field(2, range.left);
  field(3, range.leader);
  field(4, range.size_bytes);
  field(5, range.load);
  field(6, range.condition);
  field(8, range.pending);
  field.if_set(9, range.blocker.goal);
  field.if_set(10, range.blocker.cause);
  field.if_set(11, range.blocker.node);
  field.if_set(12, range.hot_key);
  field.nested_if_set(7, range.step, encode_operator_step, decode_operator_step);
};
constexpr auto kRangeListFields = [](auto& field, auto& list) {
  field(1, list.ranges, kRangeReportFields);
  field(2, list.next);
};
constexpr auto kSetAsideListFields = [](auto& field, auto& list) {
  field(1, list.node);
  field(2, list.ranges, kRangeReportFields);
};
constexpr auto kSetAsideQueryFields = [](auto& field, auto& query) {
  field.in_order(query.node, query.range, query.from);
};
constexpr auto kMapQueryFields = [](auto& field, auto& query) {
  field.in_order(query.first, query.count, query.columns);
};
constexpr Match kAdminCommandFields{
    [](auto& field, codec::Is<AdminCommand> auto& command) {
      const bool is_known = field.one_of(1, command);
      field.require([is_known] { return is_known; });
    },
    [](auto& field, codec::Is<SplitCommand> auto& split) { field.in_order(split.keys, split.is_manual); },
    [](auto& field, codec::Is<StepCommand> auto& command) { kOperatorStepFields(field, command.step); },
    [](auto& field, codec::Is<DrainCommand> auto& drain) { field.in_order(drain.node, drain.is_draining); },
    [](auto& field, codec::Is<RecoverCommand> auto& recover) {
      field(1, recover.range);
      field(3, recover.lost);
    },
    [](auto& /*field*/, codec::Is<AcknowledgeRollbackCommand> auto& /*command*/) {}};
constexpr auto kRecoveryPlanFields = [](auto& field, auto& recovery) {
  field(1, recovery.range);
  field.nested(2, recovery.copies, encode_copies, decode_copies);
};

}  // namespace

std::string encode_call(const SetAsideList& list) { return codec::encode_message(list, kSetAsideListFields); }
std::string encode_call(const SetAsideQuery& query) { return codec::encode_message(query, kSetAsideQueryFields); }
std::string encode_call(const NodeList& list) { return codec::encode_message(list, kNodeListFields); }
std::string encode_call(const ListQuery& query) { return codec::encode_message(query, kListQueryFields); }
std::string encode_call(const RangeList& list) { return codec::encode_message(list, kRangeListFields); }
std::string encode_call(const MapQuery& query) { return codec::encode_message(query, kMapQueryFields); }
std::string encode_call(const RecoveryPlan& plan) { return codec::encode_message(plan, kRecoveryPlanFields); }

std::optional<SetAsideList> decode_set_aside_list(ByteView bytes) {
  return codec::decode_message<SetAsideList>(bytes, kSetAsideListFields);
}
std::optional<SetAsideQuery> decode_set_aside_query(ByteView bytes) {
  return codec::decode_message<SetAsideQuery>(bytes, kSetAsideQueryFields);
}
std::optional<NodeList> decode_node_list(ByteView bytes) {
  return codec::decode_message<NodeList>(bytes, kNodeListFields);
}
std::optional<ListQuery> decode_list_query(ByteView bytes) {
  return codec::decode_message<ListQuery>(bytes, kListQueryFields);
}
std::optional<RangeList> decode_range_list(ByteView bytes) {
  return codec::decode_message<RangeList>(bytes, kRangeListFields);
}
std::optional<MapQuery> decode_map_query(ByteView bytes) {
  return codec::decode_message<MapQuery>(bytes, kMapQueryFields);
}
std::optional<RecoveryPlan> decode_recovery_plan(ByteView bytes) {
  return codec::decode_message<RecoveryPlan>(bytes, kRecoveryPlanFields);
}

std::string encode_call(const AdminCommand& command) { return codec::encode_message(command, kAdminCommandFields); }

std::optional<AdminCommand> decode_admin_command(ByteView bytes) {
  std::optional<AdminCommand> command = codec::decode_message<AdminCommand>(bytes, kAdminCommandFields);
  if (command) {
    std::visit(Match{[](StepCommand& one) { sort_unique(one.step.voters); },
                     [](RecoverCommand& one) { sort_unique(one.lost); }, [](auto&) {}},
               *command);
  }
  return command;
}

}  // namespace quorate::ranges
