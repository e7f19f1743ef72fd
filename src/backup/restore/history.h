#pragma once
// Lists each change of some keys between two points, for `quorate backup history` and `diff`.
//
// It replays the archived logs, and continues from the log of one backup in that of the next. If no log continues, it
// reports a gap, and compares its state with the next snapshot.
//
// Invariants:
//   1. An event has a time and a user only if it comes from a log entry. Both are those of that entry.
//   2. Events and gaps are reported in order, and at once. So the memory does not grow with their number.
// Blocking. Owned by the command.

#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

#include "backup/key_event.h"
#include "backup/restore/past_state.h"

namespace quorate::backup {

struct HistoryRequest {
  Service service{};
  TraceCommand trace = nullptr;
  KeyScope scope{};
  std::function<void(const KeyEvent& event)> on_event{};
  /// No log has this span. The following events without a time are the differences between its ends.
  std::function<void(std::int64_t from_ms, std::int64_t to_ms)> on_gap{};
};

class History {
 public:
  /// `catalog` has one timeline. The states are built in the empty `records`.
  History(ObjectStore& store, const Catalog& catalog, env::RecordStore& records, HistoryRequest request)
      : store_(store), catalog_(catalog), records_(records), request_(std::move(request)) {}

  /// Must be the first call.
  [[nodiscard]] Status begin_at(const RestorePoint& first);
  /// Reports each key that exists now, as KeyEvent::Kind::existed.
  [[nodiscard]] Status report_existing();
  /// Reports the changes and the gaps up to `last`.
  [[nodiscard]] Status advance_to(const RestorePoint& last);

 private:
  /// Follows a window that is older than `goal`, as far as it leads there.
  [[nodiscard]] Status pass_through(const Window& window, const Part& goal);
  /// True if the window's snapshot or log has the current position, in the same history.
  [[nodiscard]] Result<bool> has_position(const Window& window);
  [[nodiscard]] Status follow_log(const RestorePoint& end);
  [[nodiscard]] Status apply(const Entry& entry, const Buffer& segment);
  [[nodiscard]] Status cross_gap_to(const Window& window);
  /// Replaces the state.
  [[nodiscard]] Status load(const RestorePoint& point);

  ObjectStore& store_;
  const Catalog& catalog_;
  env::RecordStore& records_;
  const HistoryRequest request_;
  std::uint64_t groups_ = 0;  ///< each state has its own group in `records_`
  std::unique_ptr<PastState> past_;
  LogPoint position_;            ///< of the state
  std::int64_t reached_ms_ = 0;  ///< everything up to this time has been reported
};

}  // namespace quorate::backup
