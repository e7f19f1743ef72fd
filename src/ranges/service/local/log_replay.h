#pragma once
// Applies a replica's unapplied entries, committed or not, to a separate state machine.
//
// Without a majority it is unknown which entries were acknowledged, so recovery keeps them all. The changes stay in
// memory: neither the replica nor its records are touched, and the range may still get a leader again.
// Owned by LocalCopies, on the loop.

#include <cstdint>
#include <vector>

#include "ranges/service/local/local_range.h"
#include "ranges/service/policy/newest_copy.h"

namespace quorate::ranges {

/// Describes the interval of keys that the replica has at its applied index.
[[nodiscard]] Copy applied_copy_of(const LocalRange& range);

class LogReplay final : private RangeObserver {
 public:
  enum class Progress : std::uint8_t {
    done,
    in_progress,
    waits,     ///< blocked on a disk read; one of advance()'s callbacks will be called
    is_stale,  ///< the replica has changed or was removed
  };

  /// The record store must contain everything that `range` has applied. The replay ends with the entry `until`.
  LogReplay(const LocalRange& range, LogIndex until, env::RecordStore& records);

  /// Replays the next batch of entries. `range` is the replica, or null if it has been removed.
  [[nodiscard]] Progress advance(const LocalRange* range, Callback<> record_ready, Callback<Status> entries_ready);
  /// Ends the replay at the current index. Call it if the next entry cannot be read.
  void end_early() { until_ = state_machine_.applied(); }

  [[nodiscard]] const Copy& base() const { return base_; }
  [[nodiscard]] const RangeStateMachine& state_machine() const { return state_machine_; }
  /// The key intervals that the replica has held at any point since base(). If a key is in several of them, the more
  /// recent one has the greater Copy::until.
  [[nodiscard]] std::vector<Copy> copies() const;

 private:
  void configure(const consensus::Entry& entry);

  // RangeObserver
  void on_command_applied(const group::RequestOrigin& /*origin*/, Reply /*reply*/) override {}
  void on_changed() override;
  [[nodiscard]] bool on_split_child(const Descriptor& /*child*/, LogIndex /*index*/) override { return false; }

  const Copy base_;
  LogIndex until_;
  RangeStateMachine state_machine_;
  std::vector<Copy> held_;        ///< the key intervals that the state machine currently has, ascending
  std::vector<Copy> given_away_;  ///< key intervals split off during the replay
};

}  // namespace quorate::ranges
