#pragma once
// Scans the ranges that this node leads, a few at a time. A scan finds a range's size, its split keys and its expired
// keys. The scanner then splits the range if it is too large, and proposes a command with the scan's result. Applying
// that command deletes the expired keys.
//
// policy/split_by_size.h and policy/key_expiry.h decide when a range is scanned.
// Owned by the LeaderTaskScheduler, on the loop.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <unordered_map>

#include "ranges/service/policy/split_by_size.h"
#include "ranges/service/splitter.h"

namespace quorate::ranges {

class RangeScanner {
 public:
  /// After each scan, `scanned` gets the range and the time at which check() should be called for it.
  RangeScanner(Context& context, RangeReader& reader, RequestHandler& requests, Splitter& splitter,
               Callback<RangeId, Instant> scanned)
      : context_(context), reader_(reader), requests_(requests), splitter_(splitter), scanned_(scanned) {}

  /// Call it when this node becomes the range's leader. `range` must stay valid until remove().
  void add(const LocalRange& range);
  void remove(RangeId range) { ranges_.erase(range); }

  /// True if check() should be called at once.
  [[nodiscard]] bool is_urgent(const LocalRange& range) const;
  /// Starts a scan if one is due. Returns the time of the next check, or Instant::max().
  [[nodiscard]] Instant check(RangeId range);

 private:
  struct Tracked {
    const LocalRange* range = nullptr;
    SplitBySize split;
    Instant rescan_after{};
    bool is_scanning = false;  ///< true from when the scan is queued until its result is applied
  };

  [[nodiscard]] Tracked* find(RangeId range);
  void scan_next();
  void on_measurement(std::uint64_t range, Result<Measurement> measurement);
  void on_command_applied(std::uint64_t range, const Reply& reply);

  Context& context_;
  RangeReader& reader_;
  RequestHandler& requests_;
  Splitter& splitter_;
  const Callback<RangeId, Instant> scanned_;
  std::unordered_map<RangeId, Tracked> ranges_;
  std::deque<RangeId> queue_;
  std::size_t running_ = 0;
};

}  // namespace quorate::ranges
