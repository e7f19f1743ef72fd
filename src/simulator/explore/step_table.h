#pragma once
// Interns every replica, packet and step of a search, so that each is stored once and referred to by number.
//
// A cluster with millions of states has few states of a single replica. So the real core runs once for each pair of
// replica and input. After that the step is looked up.
//
// Invariants:
//   1. Equal replicas have equal numbers, and so do equal packets.
//   2. Each replica and packet has an origin. Origins lead back to a first incarnation, so all steps can be replayed.
// Numbers never change. Owned by a search.

#include <cstdint>
#include <deque>
#include <span>
#include <vector>

#include "simulator/explore/number_map.h"
#include "simulator/explore/replica_step.h"

namespace quorate::explore {

class StepTable {
 public:
  explicit StepTable(const Model& model);

  /// A stored step.
  struct Row {
    std::uint32_t next = 0;        ///< the id of the replica's state after the step
    std::uint32_t first_sent = 0;  ///< index in `sent_` of the first packet that the step sent
    std::uint32_t sent_count = 0;
    std::uint32_t observations = 0;  ///< index of the step's observations in `observations_`
    std::uint8_t receivers = 0;      ///< bit mask of the nodes that the step sends to, by node index
    bool log_changed = false;        ///< the durable content changed, or something was written
  };
  /// The step that first produced a replica state or a packet. `replica` is the state before that step; none for a
  /// node's first start.
  struct Origin {
    std::uint32_t replica = NumberMap::kNone;
    StepInput input;
    std::uint32_t place = 0;  ///< a packet's position among the step's packets
  };

  [[nodiscard]] const Model& model() const { return model_; }
  /// Applies `input` to the replica state numbered `replica`, unless that step is cached, and returns the step's row
  /// number. The initial state of node n has the number n - 1.
  [[nodiscard]] std::uint32_t step(std::uint32_t replica, const StepInput& input);
  [[nodiscard]] const Row& row(std::uint32_t number) const { return rows_[number]; }
  /// The ids of the packets that the step of `row` sent, in sending order. Valid until the next step.
  [[nodiscard]] std::span<const std::uint32_t> sent(const Row& row) const {
    return std::span(sent_).subspan(row.first_sent, row.sent_count);
  }
  [[nodiscard]] const std::vector<Observation>& observations(const Row& row) const {
    return observations_[row.observations];
  }
  /// True if the packet has no effect on this replica, now or later.
  [[nodiscard]] bool ignores(std::uint32_t replica, std::uint32_t packet);

  [[nodiscard]] const Replica& replica(std::uint32_t number) const { return replicas_[number]; }
  [[nodiscard]] const Packet& packet(std::uint32_t number) const { return packets_[number]; }
  [[nodiscard]] const Origin& origin_of_replica(std::uint32_t number) const { return replica_origins_[number]; }
  [[nodiscard]] const Origin& origin_of_packet(std::uint32_t number) const { return packet_origins_[number]; }
  [[nodiscard]] std::size_t replicas() const { return replicas_.size(); }
  [[nodiscard]] std::size_t packets() const { return packets_.size(); }
  [[nodiscard]] std::size_t steps() const { return rows_.size(); }

 private:
  [[nodiscard]] std::uint32_t intern(Replica&& replica, const Origin& origin);
  [[nodiscard]] std::uint32_t intern(Packet&& packet, const Origin& origin);

  const Model& model_;
  std::deque<Replica> replicas_;
  std::vector<Origin> replica_origins_;
  NumberMap replica_by_hash_;
  std::deque<Packet> packets_;
  std::vector<Origin> packet_origins_;
  NumberMap packet_by_hash_;
  NumberMap row_by_step_;  ///< maps a (replica, input) pair to its row
  std::deque<Row> rows_;
  std::vector<std::uint32_t> sent_;
  std::deque<std::vector<Observation>> observations_;  ///< indexed by Row::observations; element 0 is empty
};

}  // namespace quorate::explore
