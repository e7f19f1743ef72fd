#pragma once
// The clock that a node gives to its services. It adds the time of a majority of the voters, by which all data expires
// (docs/internals/design/replication.md#majority-time).
//
// Invariants:
//   1. A minority of the clocks can neither advance MajorityTime::earliest nor delay MajorityTime::latest by more than
//      the error of a reading. This holds from the instant at which a clock jumps.
//   2. While a majority agrees with this node's wall clock, both bounds equal that clock.
// Owned by the node, on the loop.

#include <cstdint>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "env/clock.h"
#include "net/peer/mesh.h"

namespace quorate::node {

class MajorityClock final : public env::Clock {
 public:
  /// Clocks that differ by less than this agree.
  static constexpr std::int64_t kToleranceMs = 500;

  struct Sources {
    std::vector<NodeId> voters{};
    std::vector<peer::LinkStatus> links{};
  };

  /// `own` outlives this object.
  MajorityClock(const env::Clock& own, NodeId self, std::function<Sources()> sources)
      : own_(own), self_(self), sources_(std::move(sources)) {}

  [[nodiscard]] Instant now() const override { return own_.now(); }
  [[nodiscard]] WallTime wall() const override { return own_.wall(); }
  [[nodiscard]] env::MajorityTime majority_time() const override;

 private:
  struct Comparison {
    Instant at;
    WallTime own;
    env::MajorityTime result;
  };

  [[nodiscard]] env::MajorityTime compare(Instant at, WallTime own) const;

  const env::Clock& own_;
  const NodeId self_;
  const std::function<Sources()> sources_;
  mutable std::optional<Comparison> last_;  ///< cached, because every write asks for the time
};

}  // namespace quorate::node
