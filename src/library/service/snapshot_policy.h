#pragma once
// Decides when a group saves its state machine. That snapshot lets the replica discard the log before it.
//
// A save is due:
//   - when the entries since the last save exceed GroupConfig::save_after_bytes, and for an in-memory state machine
//     also the size of that save. So saving a large state never costs more than writing the log;
//   - for an on-disk state machine, GroupConfig::commit_interval after an entry, and when its files have grown;
//   - on request, for a backup, a concurrent read of a state on disk, or a follower that needs a snapshot.
// Invariant: one save is in progress at a time. Owned by the apply queue, on the loop.

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "base/callback.h"
#include "env/clock.h"
#include "env/timer.h"
#include "library/service/group_config.h"

namespace quorate::library {

class SnapshotPolicy {
 public:
  /// `on_wanted` is called when a save may have become due.
  SnapshotPolicy(const GroupConfig& config, const env::Clock& clock, env::Loop& loop, Callback<> on_wanted)
      : config_(config),
        clock_(clock),
        on_wanted_(on_wanted),
        commit_timer_(loop, Callback<>::to<&SnapshotPolicy::on_commit_timer>(this)) {}

  [[nodiscard]] bool is_due() const { return is_wanted_ && !is_saving_; }
  /// True if entries were given to the state machine after the start of the last save.
  [[nodiscard]] bool has_unsaved_entries() const { return unsaved_bytes_ > 0; }
  /// True if the last saved state should not be sent as a snapshot: it is far behind, or a newer one is being saved.
  [[nodiscard]] bool is_last_save_old() const { return is_saving_ || unsaved_bytes_ > config_.save_after_bytes; }

  /// Call for each entry that is given to the state machine. `bytes` is the entry's size, and `saved_bytes` the size of
  /// the last save.
  void on_entry(std::size_t bytes, std::uint64_t saved_bytes, bool is_on_disk) {
    unsaved_bytes_ += bytes;
    if (unsaved_bytes_ >= std::max<std::uint64_t>(config_.save_after_bytes, is_on_disk ? 0 : saved_bytes)) {
      request_save();
    }
    if (is_on_disk && !commit_timer_.is_armed()) {
      commit_timer_.arm(clock_.now() + config_.commit_interval);
    }
  }
  void request_save() {
    is_wanted_ = true;
    on_wanted_();
  }
  void on_save_started() {
    is_wanted_ = false;
    is_saving_ = true;
    unsaved_bytes_ = 0;
  }
  void on_save_finished() { is_saving_ = false; }
  /// Call when a received snapshot has replaced the state.
  void on_state_replaced() { unsaved_bytes_ = 0; }
  void on_state_machine_stopped() { commit_timer_.cancel(); }

 private:
  void on_commit_timer(std::uint64_t) {
    is_wanted_ = is_wanted_ || unsaved_bytes_ > 0;
    on_wanted_();
  }

  const GroupConfig& config_;
  const env::Clock& clock_;
  const Callback<> on_wanted_;
  std::uint64_t unsaved_bytes_ = 0;
  bool is_wanted_ = false;
  bool is_saving_ = false;
  env::Timer commit_timer_;
};

}  // namespace quorate::library
