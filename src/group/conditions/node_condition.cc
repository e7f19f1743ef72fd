#include "group/conditions/node_condition.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "codec/field_list.h"

namespace quorate::group {
namespace {

constexpr std::size_t kMaxChosenLeaders = 4096;
constexpr std::uint64_t kMaxNumber = 1ULL << 56;  // for sizes and durations, so that their multiples cannot overflow

/// The pressures as they are sent. A later version may send numbers that are no Pressure here.
struct SentPressures {
  std::uint64_t highest = 0;
  // These three are all zero if only the disk has pressure.
  std::uint64_t disk = 0;
  std::uint64_t inodes = 0;
  std::uint64_t memory = 0;
};

/// For a tuple of references to a NodeCondition and its SentPressures.
constexpr auto kNodeConditionFields = [](auto& field, auto& sent) {
  auto& [condition, pressures] = sent;
  field.if_set(1, pressures.highest);
  field.if_set(2, condition.disk.free_bytes);
  field.if_set(3, condition.disk.total_bytes);
  field.if_set(4, condition.disk.reserve_bytes);
  field.if_set(5, condition.write_latency);
  field.if_set(6, condition.write_stall);
  field.if_set(7, condition.has_slow_disk);
  field.if_set(8, condition.is_slow);
  field(9, condition.leader_priority);
  field.if_set(10, condition.move_pause.ticks);
  field.if_set(11, condition.move_pause.is_active);
  field.each_readable(12, condition.chosen_leaders,
                      [](auto& inner, auto& chosen) { inner.in_order(chosen.group, chosen.node); });
  field.if_set(13, condition.engine_stall);
  for (std::uint32_t reason = 0; reason < condition.move_penalties.size(); ++reason) {
    field.if_set(14 + reason, condition.move_penalties[reason]);
  }
  field.if_set(32, pressures.disk);
  field.if_set(33, pressures.inodes);
  field.if_set(34, pressures.memory);
  field.if_set(35, condition.data_memory_bytes);
  field.if_set(30, condition.drops_data);
  field.each_readable(31, condition.progress, [](auto& inner, auto& replica) {
    inner.in_order(replica.group, replica.applied);
    inner.if_set(3, replica.clients);
  });
};

/// For the decoder. It drops excess elements as it reads them, which bounds its memory.
constexpr auto kBoundedConditionFields = [](auto& field, auto& sent) {
  kNodeConditionFields(field, sent);
  auto& condition = std::get<NodeCondition&>(sent);
  condition.chosen_leaders.resize(std::min(condition.chosen_leaders.size(), kMaxChosenLeaders));
  condition.progress.resize(std::min(condition.progress.size(), kMaxReportedReplicas));
};

SentPressures sent_pressures_of(const NodeCondition& condition) {
  SentPressures sent{.highest = std::to_underlying(condition.pressure())};
  if (condition.inode_pressure != Pressure::none || condition.memory_pressure != Pressure::none) {
    sent.disk = std::to_underlying(condition.disk.pressure);
    sent.inodes = std::to_underlying(condition.inode_pressure);
    sent.memory = std::to_underlying(condition.memory_pressure);
  }
  return sent;
}

Pressure pressure_of(std::uint64_t number, Pressure max) {
  return static_cast<Pressure>(std::min<std::uint64_t>(number, std::to_underlying(max)));
}

void set_pressures(NodeCondition& condition, const SentPressures& sent) {
  const bool is_only_disk = sent.inodes == 0 && sent.memory == 0;
  condition.disk.pressure = pressure_of(is_only_disk ? sent.highest : sent.disk, Pressure::depleted);
  condition.inode_pressure = pressure_of(sent.inodes, Pressure::exhausted);
  condition.memory_pressure = pressure_of(sent.memory, Pressure::exhausted);
}

void clamp_numbers(NodeCondition& condition) {
  condition.disk.free_bytes = std::min(condition.disk.free_bytes, kMaxNumber);
  condition.disk.reserve_bytes = std::min(condition.disk.reserve_bytes, kMaxNumber);
  for (Duration* time : {&condition.write_latency, &condition.write_stall, &condition.engine_stall}) {
    *time = Duration(static_cast<Duration::rep>(std::min(static_cast<std::uint64_t>(time->count()), kMaxNumber)));
  }
  for (ReplicaProgress& replica : condition.progress) {
    replica.clients = std::min(replica.clients, ReplicaProgress::Clients::sent_away);
  }
}

}  // namespace

std::string encode_condition(const NodeCondition& condition) {
  const SentPressures pressures = sent_pressures_of(condition);
  return codec::encode_message(std::tie(condition, pressures), kNodeConditionFields);
}

std::optional<NodeCondition> decode_condition(ByteView bytes) {
  NodeCondition condition;
  SentPressures pressures;
  auto sent = std::tie(condition, pressures);
  if (!codec::decode_into(bytes, sent, kBoundedConditionFields)) {
    return std::nullopt;
  }
  set_pressures(condition, pressures);
  clamp_numbers(condition);
  return condition;
}

}  // namespace quorate::group
