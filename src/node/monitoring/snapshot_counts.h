#pragma once
// Counts the snapshots that this node exchanged with each peer. Owned by a GroupObserver, on the loop.

#include <cstdint>
#include <map>

#include "base/histogram.h"
#include "group/host/host.h"

namespace quorate::node {

/// Histogram bucket bounds for snapshot durations, in nanoseconds: 0.1 s to 51 s.
inline constexpr auto kSnapshotBounds = doubling_bounds<10>(100'000'000);

class SnapshotCounts {
 public:
  struct Row {
    std::uint64_t successes = 0;
    std::uint64_t failures = 0;
    std::uint64_t running = 0;
    Histogram times{kSnapshotBounds};
  };

  void count(const group::SnapshotEvent& event) {
    using What = group::SnapshotEvent::What;
    const bool is_sent = event.what == What::sending || event.what == What::sent || event.what == What::not_sent;
    Row& row = (is_sent ? sent_ : received_)[event.peer];
    if (event.what == What::sending || event.what == What::receiving) {
      row.running = 1;
      return;
    }
    const bool succeeded = event.what == What::sent || event.what == What::received;
    ++(succeeded ? row.successes : row.failures);
    row.running = 0;
    row.times.add(event.took);
  }
  [[nodiscard]] const std::map<NodeId, Row>& sent() const { return sent_; }
  [[nodiscard]] const std::map<NodeId, Row>& received() const { return received_; }

 private:
  std::map<NodeId, Row> sent_;
  std::map<NodeId, Row> received_;
};

}  // namespace quorate::node
