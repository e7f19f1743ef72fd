#include "wal/segment_liveness.h"

#include "base/assert.h"

namespace quorate::wal {

std::size_t Liveness::index_of(std::uint64_t serial) const {
  // The wanted segment is nearly always one of the newest, so search from the end.
  for (std::size_t i = segments_.size(); i > 0; --i) {
    if (segments_[i - 1].first_serial <= serial) {
      return i - 1;
    }
  }
  return segments_.size();
}

Liveness::Counts* Liveness::counts_of(std::uint64_t serial) {
  QUORATE_ASSERT(serial != 0 && serial < next_serial_, "a frame has a serial", serial, next_serial_);
  if (!is_appended(serial)) {
    return &unappended_[serial - first_unappended()];
  }
  const std::size_t index = index_of(serial);
  return index == segments_.size() ? nullptr : &segments_[index].live;
}

void Liveness::add(std::uint64_t serial, std::size_t bytes) {
  Counts* counts = counts_of(serial);
  QUORATE_ASSERT(counts != nullptr, "a record is written to a live segment", serial);
  ++counts->records;
  counts->bytes += bytes;
}

void Liveness::remove(std::uint64_t serial, std::size_t bytes) {
  Counts* counts = counts_of(serial);
  if (counts == nullptr) {
    return;  // a record outlives its segment if disk damage destroyed the frame that replaced it
  }
  QUORATE_ASSERT(counts->records > 0 && counts->bytes >= bytes, "only counted records are removed", serial, bytes);
  --counts->records;
  counts->bytes -= bytes;
}

void Liveness::append_up_to(std::uint64_t serial) {
  QUORATE_ASSERT(!segments_.empty(), "frames are in a segment");
  Counts& live = segments_.back().live;
  while (!unappended_.empty() && first_unappended() <= serial) {
    live.records += unappended_.front().records;
    live.bytes += unappended_.front().bytes;
    unappended_.pop_front();
  }
}

std::uint64_t Liveness::first_needed() const {
  QUORATE_ASSERT(!segments_.empty(), "a log has a segment");
  for (const Segment& segment : segments_) {
    if (segment.live.records != 0) {
      return segment.sequence;
    }
  }
  return segments_.back().sequence;
}

void Liveness::drop_below(std::uint64_t sequence) {
  while (segments_.size() > 1 && segments_.front().sequence < sequence) {
    segments_.pop_front();
  }
}

std::uint64_t Liveness::segment_of(std::uint64_t serial) const {
  QUORATE_ASSERT(is_appended(serial), "only a written frame has a segment", serial);
  const std::size_t index = index_of(serial);
  return index == segments_.size() ? 0 : segments_[index].sequence;
}

std::uint64_t Liveness::live_records() const {
  std::uint64_t sum = 0;
  for (const Segment& segment : segments_) {
    sum += segment.live.records;
  }
  return sum;
}

}  // namespace quorate::wal
