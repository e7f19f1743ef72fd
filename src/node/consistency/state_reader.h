#pragma once
// One member's part in a comparison: it hashes its replica's state, one slice for each request of the coordinator.
//
// Invariant: a loop iteration hashes one page at most. Pages are read off the loop.
// Owned by the ConsistencyCheck, on the loop.

#include <cstdint>
#include <deque>
#include <memory>

#include "env/timer.h"
#include "group/state_machine/state_view.h"
#include "node/consistency/comparison_channel.h"

namespace quorate::node {

class StateReader {
 public:
  /// `on_ended` must destroy the reader. It is called after end(), or when the coordinator is silent.
  StateReader(const NodeView& node, ComparisonChannel& channel, const ComparisonMessage& open,
              std::function<void()> on_ended);

  /// Handles `next` and `list`.
  void on_request(const ComparisonMessage& request);
  /// True if the replica's state still descends from the one that was hashed.
  [[nodiscard]] bool is_current() const { return view_->stage == group::StateView::Stage::ready; }
  void end();

 private:
  void schedule(std::uint64_t = 0);
  void advance(std::uint64_t);
  void on_page(std::uint64_t, Result<env::RecordPage> page);
  void add(std::string name, std::uint64_t hash, std::size_t bytes);
  void respond(ComparisonMessage::Kind kind, StateSlice slice);

  const NodeView& node_;
  ComparisonChannel& channel_;
  const std::function<void()> on_ended_;
  const std::shared_ptr<group::StateView> view_;
  ComparisonMessage request_;  ///< the latest one
  bool owes_slice_ = true;
  bool is_reading_ = false;  ///< the record store will call on_page()
  /// The first is the slice of the latest request. The last is being filled, unless it ends the state.
  std::deque<StateSlice> slices_{1};
  std::size_t filled_bytes_ = 0;
  Instant expiry_;
  env::Timer timer_;
};

}  // namespace quorate::node
