#pragma once
// Decides which data of each group recovery can trust when parts of the log are unreadable.
//
// A damaged payload affects one known entry. A frame with a damaged head or description is worse, because it may have
// belonged to any group. The lost frame may have replaced or removed earlier records, or added entries that no later
// frame mentions. So a group's log is trusted only if a later frame emptied it (reset_to).
// Invariants:
// 1. Recovery returns the last content of a group, or marks the group as lost.
// 2. A group that was completely rewritten after the damage is complete, so a repaired log stays repaired.
// Owned by recovery.

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "wal/log.h"
#include "wal/log_table.h"

namespace quorate::wal {

class LogDamage {
 public:
  /// Adds a line for the operator: a description of the damage and its location.
  void note(std::uint64_t segment, std::string what) {
    first_segment_ = notes_.empty() ? segment : std::min(first_segment_, segment);
    notes_.push_back(std::move(what));
  }
  /// Records that frames were lost, and that it is not known which groups they belonged to. `next_serial`: the serial
  /// number of the next readable frame.
  void on_lost(std::uint64_t next_serial) { serial_after_loss_ = next_serial; }

  [[nodiscard]] const std::vector<std::string>& notes() const { return notes_; }
  /// The sequence number of the oldest damaged segment; 0 if there is none.
  [[nodiscard]] std::uint64_t first_segment() const { return first_segment_; }
  [[nodiscard]] bool lost_frames() const { return serial_after_loss_ != 0; }

  /// Returns the groups, marked with what they have lost. `index` is the table built from all readable frames.
  [[nodiscard]] std::vector<RecoveredGroup> recovered_groups(const LogTable& index) const;

 private:
  std::vector<std::string> notes_;
  std::uint64_t first_segment_ = 0;
  std::uint64_t serial_after_loss_ = 0;  ///< serial number of the frame after the last lost frame; 0: none was lost
};

}  // namespace quorate::wal
