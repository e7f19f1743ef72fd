#pragma once
// The ranges that this node leads, and the schedule on which it checks them. A check updates the range's load and
// pending voters, runs the RangeScanner and the StepExecutor for it, and publishes its state to the other nodes.
//
// Invariants:
//   1. Each range has at most one time at which it is looked at. An idle one has none.
//   2. Nothing here is stored. A new leader finds what is left to do in the range's state, or gets the step again.
// Owned by the key space, on the loop.

#include <cstdint>
#include <map>
#include <set>
#include <unordered_map>
#include <utility>

#include "ranges/service/policy/pending_voters.h"
#include "ranges/service/policy/split_by_load.h"
#include "ranges/service/range_scanner.h"
#include "ranges/service/step_executor.h"

namespace quorate::ranges {

class Leaderships {
 public:
  /// The other parts of the key space. They outlive this one.
  struct Helpers {
    DirectoryService& directory;
    ClusterView& cluster;
    Requests& requests;
    Calls& calls;
    Splitter& splitter;
    RangeReader& reader;
  };
  Leaderships(Context& context, Helpers helpers);

  /// The range has a new leader or state, or is being removed.
  void on_changed(LocalRange& range);
  /// A command may have changed the range's size.
  void on_executed(const LocalRange& range);
  /// Counts a client's request.
  void on_request(const Request& request);
  void carry_out(const Step& step);
  /// Gives all leaderships away, a slice at a time.
  void begin_to_stop();
  [[nodiscard]] bool leads_others() const;

 private:
  struct Led {
    LocalRange* range = nullptr;
    Load load;
    PendingVoters pending;
    Instant used_at;  ///< when it last had more than a little load
    std::uint64_t version = 0;
    Instant due = Instant::max();
  };

  [[nodiscard]] Led* find(RangeId range);
  void on_scanned(std::uint64_t, RangeId range, Instant next_look);
  /// Schedules a check, unless an earlier one is scheduled. Instant::max() schedules none.
  void look_at(Led& led, Instant time);
  void look_at_due(std::uint64_t);
  void look(Led& led);
  void look_at_load(Led& led);
  void look_at_voters(Led& led);
  void look_for_returned_nodes(std::uint64_t);
  void tell(Led& led);

  Context& context_;
  const Helpers helpers_;
  RangeScanner scanner_;
  StepExecutor steps_;
  std::unordered_map<RangeId, Led> led_;
  std::set<std::pair<Instant, RangeId>> due_;
  /// The ranges that a node without a link is behind in. They are looked at when it returns.
  std::map<NodeId, std::set<RangeId>> awaiting_node_;
  env::Timer timer_;
  env::Timer node_timer_;
};

}  // namespace quorate::ranges
