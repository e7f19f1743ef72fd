#pragma once
// Finds out whether the current ranges have all that a local replica has committed (node/replicas/erasure_proof.h).
//
// Rules:
//   1. A range that goes on is asked: its leader's committed entries must include the replica's.
//   2. For a range that is gone, the histories from which its keys were copied must include them (RangeTable::ends).
//   3. The first state of a split's child is a part of the parent's history. Two histories may use one id for different
//      children, so a child without an entry of its own relies on the proof for its parent. After a restart, it
//      relies on the checksum of the split in its lineage.
//   4. An unsafe recovery may lose entries. So no earlier history proves anything about the keys that it has recovered,
//      and its own history proves nothing about other keys.
// Owned by LocalRanges, on the loop.

#include <map>
#include <string>
#include <vector>

#include "ranges/range_table/range_table.h"
#include "ranges/service/local/local_range.h"

namespace quorate::ranges {

class RangeProofs {
 public:
  RangeProofs(const RangeTable& range_table, const RangeReplicas& replicas, RangeEvents& events)
      : range_table_(range_table), replicas_(replicas), events_(events) {}

  /// A leader's testimony counts only for the next call, because its disk may be rolled back later.
  [[nodiscard]] node::Proof take_proof_for(const LocalRange& range);
  /// Asks for the testimony that take_proof_for() has missed.
  void ask(const LocalRange& range);
  /// Called with the response of `from` to RangeEvents::ask_for_proof().
  void on_testimony(NodeId from, RangeId range, RangeId asker, std::string history);
  /// Call it when the replica is erased.
  void forget(RangeId range);

 private:
  [[nodiscard]] std::vector<std::string> ends_of(RangeId range) const;
  [[nodiscard]] bool were_all_keys_recovered(const LocalRange& range, std::uint64_t times) const;

  const RangeTable& range_table_;
  const RangeReplicas& replicas_;
  RangeEvents& events_;
  std::map<RangeId, std::string> testimonies_;  ///< by the replica that has asked
};

}  // namespace quorate::ranges
