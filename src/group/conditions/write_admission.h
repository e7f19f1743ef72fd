#pragma once
// Applies resource_table.h to a group: chooses the members whose pressure counts, and keeps the rations.
//
// Invariants:
// 1. A client's write gets the mildest verdict that a quorum gives. So one full member stops no write.
// 2. Each service has its own ration, so the service that fills a resource cannot stop the others.
// 3. Without any quorum nothing is refused: the write waits, and times out as usual.
// Pure. Owned by the ConditionMonitor, on the node's loop.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <utility>

#include "consensus/contract/core.h"
#include "group/conditions/node_condition.h"
#include "group/conditions/resource_table.h"

namespace quorate::group {

class WriteAdmission {
 public:
  /// A message of at most this size may use the end of the reserve: a heartbeat, a commit or a deletion.
  static constexpr std::uint64_t kSmallWriteBytes = 64U << 10;
  /// Charged for each write that adds data, besides its bytes.
  static constexpr std::uint64_t kOverheadOfAWriteBytes = 256;
  static constexpr std::uint64_t kTicksOfAGrowthRation = 60;

  /// Returns a node's condition, also for this node. Null if there is no link to it.
  using FindCondition = std::function<const NodeCondition*(NodeId)>;
  struct Group {
    GroupId id;
    const consensus::Membership& members;
    NodeId leader{};
  };
  struct Data {
    std::uint64_t bytes = 0;
    bool is_snapshot = false;
    std::uint64_t unsynced_bytes = 0;  ///< earlier entries, which the measured memory does not show yet
  };

  /// `min_write_quorum`: the size of a write quorum outside of ranges, if it is larger than a majority.
  WriteAdmission(NodeId self, std::size_t min_write_quorum, FindCondition find)
      : self_(self), min_write_quorum_(min_write_quorum), find_(std::move(find)) {}

  /// Call it whenever a condition has changed. `ration_bytes` is none if no node has pressure.
  void update(std::optional<std::uint64_t> ration_bytes, const Occupancy& data_memory);
  /// Call it once per election timeout. Renews rations.
  void tick();

  /// Judges a client's write, and charges it to its ration.
  [[nodiscard]] Admitted admit_write(const Group& group, WriteKind kind, std::uint64_t bytes);
  /// Judges a message from the leader, and charges it to its ration. A refused message is dropped.
  [[nodiscard]] Admitted admit_data(const Group& group, const Data& data);
  /// See missing_for_copy(). A snapshot that does not fit is dropped, to get its space back.
  [[nodiscard]] std::uint64_t missing_for_snapshot(const Group& group, const DiskState& disk,
                                                   std::uint64_t stored_bytes, std::uint64_t more_bytes) const;

  /// True if this node has dropped data, and the cause remains.
  [[nodiscard]] bool drops_data() const { return drops_data_; }

 private:
  /// Each has its own rule of renewal.
  enum class Ration : std::uint8_t { growth, rewrite, essential_rewrite, entries, chunks };
  /// The second part is the service, or 0 if all services share the ration.
  using RationKey = std::pair<Ration, std::uint64_t>;
  using Predicate = std::function<bool(NodeId, const NodeCondition&)>;

  [[nodiscard]] bool has_quorum(const Group& group, const Predicate& counts) const;
  [[nodiscard]] bool is_needed(const Group& group) const;
  /// None if no quorum is connected.
  [[nodiscard]] std::optional<Decision> decide_for_quorum(const Group& group, WriteKind kind) const;
  [[nodiscard]] Decision decide_for_fullest_disk(const Group& group, WriteKind kind) const;
  [[nodiscard]] Admitted admit_rewrite(WriteKind kind, Decision decision, std::uint64_t bytes);
  [[nodiscard]] bool fits_into_memory(const Group& group, const Data& data) const;
  /// A ration admits one write of any size as long as it is not used up.
  [[nodiscard]] Admitted charge(Decision decision, RationKey key, std::uint64_t bytes);

  const NodeId self_;
  const std::size_t min_write_quorum_;
  const FindCondition find_;
  std::uint64_t ration_bytes_ = 0;
  std::map<RationKey, std::uint64_t> used_bytes_;
  Occupancy data_memory_;
  std::optional<std::uint64_t> exhausted_at_bytes_;  ///< the data in memory when that became exhausted
  std::uint64_t ticks_ = 0;
  bool drops_data_ = false;
};

}  // namespace quorate::group
