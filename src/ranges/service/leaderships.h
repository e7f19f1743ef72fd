#pragma once
// Looks after the ranges that this node leads. It measures them, splits them by size and by load, removes expired
// keys, carries out placement's steps, and tells the other nodes.
//
// Invariants:
//   1. Each range has at most one time at which it is looked at. An idle one has none.
//   2. Nothing here is stored. A new leader finds what is left to do in the range's state, or gets the step again.
// Owned by the key space, on the loop.

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <unordered_map>
#include <utility>

#include "ranges/service/load.h"
#include "ranges/service/merger.h"
#include "ranges/service/pending_voters.h"
#include "ranges/service/splitter.h"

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
    std::uint64_t changed_bytes = 0;
    Instant changed_at{};    ///< when `changed_bytes` last differed from the range's
    Instant rescan_after{};  ///< until then only growth or a pause of the writes causes a scan
    std::uint64_t version = 0;
    std::optional<Instant> due{};
    bool is_one_key = false;  ///< the last measurement found no key for a split: one key has nearly all versions
    bool is_measuring = false;
    std::optional<Step> move{};
    Instant move_until{};  ///< the directory's leader repeats a step that it still wants
    std::unique_ptr<Merger> merger{};
  };

  [[nodiscard]] Led* find(RangeId range);
  void look_at(Led& led, Instant time);
  void look_at_due(std::uint64_t);
  void look(Led& led);
  void look_at_load(Led& led);
  void look_at_size(Led& led);
  void look_at_move(Led& led);
  void look_at_merge(Led& led);
  void look_at_voters(Led& led);
  void look_for_returned_nodes(std::uint64_t);
  void tell(Led& led);
  [[nodiscard]] bool has_outgrown(const RangeState& state) const;
  void measure_next();
  void on_measurement(std::uint64_t range, Result<Measurement> measurement);
  void on_measured(std::uint64_t range, const Reply& reply);
  void reserve(const LocalRange& target, RangeId source);
  void ignore(std::uint64_t, const Reply&) {}
  void ignore_answer(std::uint64_t, const service::Answer&) {}

  Context& context_;
  const Helpers helpers_;
  std::unordered_map<RangeId, Led> led_;
  std::set<std::pair<Instant, RangeId>> due_;
  std::deque<RangeId> to_measure_;
  std::size_t measuring_ = 0;
  /// The ranges that a node without a link is behind in. They are looked at when it returns.
  std::map<NodeId, std::set<RangeId>> awaiting_node_;
  Timer timer_;
  Timer node_timer_;
};

}  // namespace quorate::ranges
