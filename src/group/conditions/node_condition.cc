#include "group/conditions/node_condition.h"

#include <algorithm>
#include <utility>

#include "codec/field_writer.h"
#include "codec/proto_fields.h"

namespace quorate::group {
namespace {

constexpr std::size_t kMaxChosenLeaders = 4096;
constexpr std::uint64_t kMaxNumber = 1ULL << 56;  // for sizes and durations, so that their multiples cannot overflow

Duration duration_of(std::uint64_t nanoseconds) {
  return Duration(static_cast<Duration::rep>(std::min(nanoseconds, kMaxNumber)));
}

Pressure pressure_of(std::uint64_t number, Pressure max) {
  return static_cast<Pressure>(std::min<std::uint64_t>(number, std::to_underlying(max)));
}

/// `highest` is the highest of the three pressures. It is sent alone if only the disk has any.
bool decode_pressures(ByteView bytes, std::uint64_t highest, NodeCondition& condition) {
  std::uint64_t disk = 0;
  std::uint64_t inodes = 0;
  std::uint64_t memory = 0;
  if (!codec::read_fields<32, 33, 34>(bytes, disk, inodes, memory)) {
    return false;
  }
  if (inodes == 0 && memory == 0) {
    disk = highest;
  }
  condition.disk.pressure = pressure_of(disk, Pressure::depleted);
  condition.inode_pressure = pressure_of(inodes, Pressure::exhausted);
  condition.memory_pressure = pressure_of(memory, Pressure::exhausted);
  return true;
}

std::vector<ReplicaProgress> decode_progress(ByteView condition) {
  std::vector<ReplicaProgress> replicas;
  for (codec::FieldReader field(condition); field.next() && replicas.size() < kMaxReportedReplicas;) {
    std::uint64_t group = 0;
    std::uint64_t applied = 0;
    std::uint64_t clients = 0;
    if (field.is_bytes(31) && codec::read_fields<1, 2, 3>(field.bytes(), group, applied, clients)) {
      clients = std::min<std::uint64_t>(clients, std::to_underlying(ReplicaProgress::Clients::sent_away));
      replicas.push_back({GroupId(group), LogIndex(applied), static_cast<ReplicaProgress::Clients>(clients)});
    }
  }
  return replicas;
}

}  // namespace

std::string encode_condition(const NodeCondition& condition) {
  const DiskState& disk = condition.disk;
  codec::FieldWriter out;
  out.number_if_set(1, condition.pressure()).number_if_set(2, disk.free_bytes).number_if_set(3, disk.total_bytes);
  out.number_if_set(4, disk.reserve_bytes).number_if_set(5, condition.write_latency.count());
  out.number_if_set(6, condition.write_stall.count()).number_if_set(7, condition.has_slow_disk);
  out.number_if_set(8, condition.is_slow).number(9, condition.leader_priority);
  out.number_if_set(10, condition.move_pause.ticks).number_if_set(11, condition.move_pause.is_active);
  for (const ChosenLeader& chosen : condition.chosen_leaders) {
    out.bytes(12, codec::FieldWriter().number(1, chosen.group.value()).number(2, chosen.node.value()).take());
  }
  out.number_if_set(13, condition.engine_stall.count());
  for (std::uint32_t reason = 0; reason < condition.move_penalties.size(); ++reason) {
    out.number_if_set(14 + reason, condition.move_penalties[reason]);
  }
  if (condition.inode_pressure != Pressure::none || condition.memory_pressure != Pressure::none) {
    out.number_if_set(32, disk.pressure).number_if_set(33, condition.inode_pressure);
    out.number_if_set(34, condition.memory_pressure);
  }
  out.number_if_set(35, condition.data_memory_bytes);
  out.number_if_set(30, condition.drops_data);
  for (const auto& [group, applied, clients] : condition.progress) {
    out.bytes(
        31, codec::FieldWriter().number(1, group.value()).number(2, applied.value()).number_if_set(3, clients).take());
  }
  return out.take();
}

std::optional<NodeCondition> decode_condition(ByteView bytes) {
  NodeCondition condition;
  DiskState& disk = condition.disk;
  std::uint64_t pressure = 0;
  std::uint64_t latency = 0;
  std::uint64_t stall = 0;
  std::uint64_t engine_stall = 0;
  MovePenalties& penalties = condition.move_penalties;
  if (!codec::read_fields<1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 13, 14, 15, 16, 17, 18, 30, 35>(
          bytes, pressure, disk.free_bytes, disk.total_bytes, disk.reserve_bytes, latency, stall,
          condition.has_slow_disk, condition.is_slow, condition.leader_priority, condition.move_pause.ticks,
          condition.move_pause.is_active, engine_stall, penalties[0], penalties[1], penalties[2], penalties[3],
          penalties[4], condition.drops_data, condition.data_memory_bytes)) {
    return std::nullopt;
  }
  disk.free_bytes = std::min(disk.free_bytes, kMaxNumber);
  disk.reserve_bytes = std::min(disk.reserve_bytes, kMaxNumber);
  if (!decode_pressures(bytes, pressure, condition)) {
    return std::nullopt;
  }
  condition.write_latency = duration_of(latency);
  condition.write_stall = duration_of(stall);
  condition.engine_stall = duration_of(engine_stall);
  for (codec::FieldReader field(bytes); field.next() && condition.chosen_leaders.size() < kMaxChosenLeaders;) {
    std::uint64_t group = 0;
    std::uint64_t node = 0;
    if (field.is_bytes(12) && codec::read_fields<1, 2>(field.bytes(), group, node)) {
      condition.chosen_leaders.push_back({GroupId(group), NodeId(node)});
    }
  }
  condition.progress = decode_progress(bytes);
  return condition;
}

}  // namespace quorate::group
