#pragma once
// Decides how long the views of an on-disk state machine stay open, because each takes disk space.
//
// Invariants:
//   1. A view is closed soon after its last reader has gone. A copy that a transfer has used stays a little longer, so
//      that a failed transfer can begin again without blocking commands.
//   2. A frozen view is closed, and its readers fail, if the files have grown too much since it was made: into the
//      disk's reserve, or by more than both the state's size and kSavesOfGrowth times GroupConfig::save_after_bytes.
// A timer runs only while a view is open. Owned by Snapshots, on the loop.

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "env/timer.h"
#include "library/service/group_config.h"
#include "library/service/state_source.h"
#include "service/replicated_service.h"

namespace quorate::library {

class OpenViews {
 public:
  static constexpr std::uint64_t kSavesOfGrowth = 16;

  OpenViews(const service::GroupContext& context, const GroupConfig& config, StateSource& source);

  /// Call it for each saved state. `is_copy` says whether its view, if it has one, is from copy_to().
  void on_saved(std::shared_ptr<const SavedState> state, bool is_copy);
  /// The newest state with an open view, if it is at `min_index` or later; otherwise null.
  [[nodiscard]] std::shared_ptr<const SavedState> find(LogIndex min_index) const;
  /// Call it when a transfer begins to read `state`.
  void keep_for_retry(const SavedState& state);
  void close_all(const std::string& reason);

 private:
  struct View {
    std::shared_ptr<const SavedState> state;
    bool is_copy = false;
    Duration linger{};
    Instant used{};
  };

  /// Empty if the view stays open.
  [[nodiscard]] std::string reason_to_close(const View& view) const;
  void on_timer(std::uint64_t /*unused*/);

  const env::Clock& clock_;
  const GroupConfig& config_;
  const Duration election_timeout_;
  StateSource& source_;
  std::vector<View> views_;        ///< oldest first
  std::uint64_t state_bytes_ = 0;  ///< at the last commit
  env::Timer timer_;
};

}  // namespace quorate::library
