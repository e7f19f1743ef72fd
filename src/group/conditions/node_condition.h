#pragma once
// A node reports its disk, its speed and its fitness to lead to its peers. docs/internals/formats/peer.md
// describes the encoding. Value types.

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "group/conditions/disk_reserve.h"
#include "group/conditions/leader_policy.h"

namespace quorate::group {

/// An operator has asked the sender to make `node` the leader of `group`.
struct ChosenLeader {
  GroupId group;
  NodeId node;
  friend bool operator==(const ChosenLeader&, const ChosenLeader&) = default;
};

/// The state of the waiting time after a leadership transfer for speed. It applies to the whole cluster.
struct MovePause {
  std::uint32_t ticks = 0;  ///< its length in election timeouts; 0: there was no recent transfer
  bool is_active = false;   ///< false after its end, while another transfer would still double it
  friend bool operator==(const MovePause&, const MovePause&) = default;
};

/// How far the sender has got in one group, and whether it serves that group's clients.
struct ReplicaProgress {
  enum class Clients : std::uint8_t {
    /// The replica is starting, or its state machine does not run. `applied` is not set.
    none = 0,
    served = 1,
    sent_away = 2,
  };

  GroupId group{};
  LogIndex applied{};
  Clients clients = Clients::none;
  friend bool operator==(const ReplicaProgress&, const ReplicaProgress&) = default;
};

inline constexpr std::size_t kMaxReportedReplicas = 1024;

struct ProgressReport {
  std::vector<ReplicaProgress> replicas{};  ///< at most kMaxReportedReplicas
  bool has_news = false;                    ///< false if it only repeats earlier reports
};

struct NodeCondition {
  DiskState disk{};
  /// The mean time of a log write when there last were any, or the age of the running one. The worse of two ticks.
  Duration write_latency{};
  Duration write_stall{};      ///< how long a log write has been hanging, or the engine if the peers' do not
  bool has_slow_disk = false;  ///< the disk hangs or is much slower than the peers', or was so recently
  bool is_slow = false;        ///< the node responds much later than its peers: it is starved of CPU, or far away
  std::uint32_t leader_priority = 1;
  MovePause move_pause{};
  std::vector<ChosenLeader> chosen_leaders{};
  Duration engine_stall{};  ///< the longest time without progress of the storage engine, now or recently
  MovePenalties move_penalties{};
  /// True if the node has dropped entries because of a full resource or a hung engine, and the cause remains.
  bool drops_data = false;
  /// Some of its groups. A receiver keeps the earlier reports of the others.
  std::vector<ReplicaProgress> progress{};
  Pressure inode_pressure = Pressure::none;
  Pressure memory_pressure = Pressure::none;
  /// The memory of its state machines. Reported only while the memory of a peer is exhausted; 0 otherwise.
  std::uint64_t data_memory_bytes = 0;

  [[nodiscard]] std::array<Shortage, 3> shortages() const {
    return {{{Resource::disk, disk.pressure}, {Resource::inodes, inode_pressure}, {Resource::memory, memory_pressure}}};
  }
  /// The resource with the highest pressure.
  [[nodiscard]] Shortage shortage() const { return std::ranges::max(shortages(), {}, &Shortage::pressure); }
  [[nodiscard]] Pressure pressure() const { return shortage().pressure; }
  [[nodiscard]] bool is_exhausted() const { return pressure() >= Pressure::exhausted; }
  [[nodiscard]] bool has_disk_trouble() const { return has_slow_disk || pressure() != Pressure::none; }
  /// True if a leadership transfer to this node could not finish, because it may not write its log or apply it.
  [[nodiscard]] bool cannot_lead() const { return (has_slow_disk && write_stall > Duration()) || is_exhausted(); }

  friend bool operator==(const NodeCondition&, const NodeCondition&) = default;
};

[[nodiscard]] std::string encode_condition(const NodeCondition& condition);
/// Returns nullopt if the bytes are malformed. Fields of later versions are ignored.
[[nodiscard]] std::optional<NodeCondition> decode_condition(ByteView bytes);

}  // namespace quorate::group
