#pragma once
// Tracks which segments of the log still contain live records.
//
// Every frame has a serial number, assigned in append order. A record (an entry, a state, a base, a cell) belongs to
// the frame that wrote it last.
// Invariants:
// 1. A segment counts exactly the live records of its frames.
// 2. Frames are placed in segments in the order of their serials.
// 3. Segments are dropped oldest first.
// Owned by the log, on its loop.

#include <cstddef>
#include <cstdint>
#include <deque>

namespace quorate::wal {

class Liveness {
 public:
  struct Counts {
    std::uint64_t records = 0;
    std::uint64_t bytes = 0;
  };
  struct Segment {
    std::uint64_t sequence = 0;
    /// The serial of the segment's first frame. The segment holds all frames from there up to the next segment's first.
    std::uint64_t first_serial = 0;
    Counts live;
  };

  /// Returns the serial of a new frame, which is not in a segment yet.
  [[nodiscard]] std::uint64_t new_frame() {
    unappended_.emplace_back();
    return next_serial_++;
  }
  /// Counts a record of about `bytes` bytes that frame `serial` wrote.
  void add(std::uint64_t serial, std::size_t bytes);
  /// Uncounts a record that was overwritten or removed.
  void remove(std::uint64_t serial, std::size_t bytes);

  /// Starts a new segment, in which all later frames are placed.
  void open_segment(std::uint64_t sequence) {
    segments_.push_back({.sequence = sequence, .first_serial = first_unappended(), .live = {}});
  }
  /// Assigns the frames up to and including `serial` that have no segment yet to the newest segment.
  void append_up_to(std::uint64_t serial);

  /// The sequence number of the oldest segment that will still be needed once all current frames are durable.
  [[nodiscard]] std::uint64_t first_needed() const;
  /// Drops the counts of segments below `sequence`.
  void drop_below(std::uint64_t sequence);

  [[nodiscard]] const std::deque<Segment>& segments() const { return segments_; }
  /// The number of live records in all frames that have been placed in a segment.
  [[nodiscard]] std::uint64_t live_records() const;
  /// The serial of the newest frame; 0 before the first.
  [[nodiscard]] std::uint64_t last_serial() const { return next_serial_ - 1; }
  /// Returns the sequence number of the segment in which frame `serial` was placed; 0 if that segment was dropped.
  [[nodiscard]] std::uint64_t segment_of(std::uint64_t serial) const;
  [[nodiscard]] bool is_appended(std::uint64_t serial) const { return serial < first_unappended(); }

 private:
  [[nodiscard]] std::uint64_t first_unappended() const { return next_serial_ - unappended_.size(); }
  [[nodiscard]] Counts* counts_of(std::uint64_t serial);
  /// The position in segments_ of the segment that holds frame `serial`; segments_.size() if that segment was dropped.
  [[nodiscard]] std::size_t index_of(std::uint64_t serial) const;

  std::uint64_t next_serial_ = 1;
  std::deque<Segment> segments_;   ///< oldest first
  std::deque<Counts> unappended_;  ///< counts of the newest frames, which are not in a segment yet
};

}  // namespace quorate::wal
