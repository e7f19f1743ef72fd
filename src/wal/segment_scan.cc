#include "wal/segment_scan.h"

#include <algorithm>
#include <cstring>

#include "codec/crc32c.h"

namespace quorate::wal {
namespace {

constexpr std::size_t kBlock = 4096;

bool all_zero(ByteView bytes) {
  return bytes.empty() || (bytes[0] == '\0' && std::memcmp(bytes.data(), bytes.data() + 1, bytes.size() - 1) == 0);
}

/// Returns the offset of the next valid frame head from `from` on, or the segment's size if there is none. `budget`
/// limits how many bytes are checksummed during the search. It is set to 0 if it runs out.
std::uint64_t next_valid_head(ByteView segment, const SegmentIdentity& identity, std::uint64_t from,
                              std::uint64_t& budget) {
  for (std::uint64_t at = from; at + kFrameHeadBytes < segment.size();) {
    if (at % kBlock == 0 && all_zero(segment.substr(at, kBlock))) {
      at += kBlock - 3;  // skip the zero block, except its last three bytes, where a frame head could begin
      continue;
    }
    const FrameHead head = read_frame_head(segment.substr(at, kFrameHeadBytes));
    const std::uint64_t left = segment.size() - at;
    const bool has_valid_start = head.batch_start >= kSegmentHeaderBytes && head.batch_start <= at;
    const bool fits_segment = head.size <= left && head.size > kFrameHeadBytes;
    const bool plausible =
        has_valid_start && head.meta_size != 0 && fits_segment && head.meta_size <= head.size - kFrameHeadBytes;
    if (plausible) {
      if (frame_head_valid(segment, at, identity)) {
        return at;
      }
      if (budget <= head.meta_size) {
        budget = 0;
        return segment.size();
      }
      budget -= head.meta_size;
    }
    ++at;
  }
  return segment.size();
}

/// Marks the payloads that are unreadable or do not match their checksums. True if all payloads are intact. The frame
/// begins at `offset` of its segment.
bool check_payloads(Frame& frame, ByteView bytes, std::uint64_t offset, const UnreadableBlocks& unreadable) {
  bool whole = true;
  for (Frame::Payload& payload : frame.payloads) {
    const std::uint64_t from = offset + payload.offset;
    payload.damaged = unreadable.overlap(from, from + payload.size) ||
                      codec::crc32c(bytes.substr(payload.offset, payload.size)) != payload.checksum;
    whole &= !payload.damaged;
  }
  return whole;
}

/// Classifies the end of a segment, given that no valid frame begins at `end.offset`. `in_batch` means that frames of
/// the same batch precede that offset. Returns 0 if the segment's frames end here. If a later frame proves that these
/// bytes were durable, and so are damaged, returns the offset of that frame.
std::uint64_t classify_end(ByteView segment, const SegmentIdentity& identity, bool in_batch, ScanEnd& end) {
  std::uint64_t budget = 16 * segment.size();
  std::uint64_t reach = end.offset;
  bool batch_complete = false;  // stays false unless an end frame is found or the search budget runs out
  for (std::uint64_t at = next_valid_head(segment, identity, end.offset, budget); at < segment.size();
       at = next_valid_head(segment, identity, at + 1, budget)) {
    const ByteView bytes = segment.substr(at);
    const FrameHead head = read_frame_head(bytes);
    if (head.batch_start > end.offset) {
      return at;
    }
    const auto kind = static_cast<FrameKind>(bytes[kFrameHeadBytes]);
    batch_complete = batch_complete || kind == FrameKind::batch_end || kind == FrameKind::segment_end;
    reach = at + head.size;
  }
  batch_complete = batch_complete || budget == 0;
  const ByteView rest = segment.substr(std::min<std::uint64_t>(end.offset, segment.size()));
  const bool ends_in_zeros = all_zero(rest.substr(0, kTerminatorBytes));
  if (batch_complete) {
    end.kind = ScanEnd::Kind::uncertain;
  } else if (in_batch || reach > end.offset || !ends_in_zeros) {
    end.kind = ScanEnd::Kind::torn;
    reach = std::max<std::uint64_t>(reach, end.offset + std::min<std::uint64_t>(rest.size(), kFrameHeadBytes));
  } else {
    end.kind = ScanEnd::Kind::clean;
  }
  end.torn_bytes = reach - end.offset;
  return 0;
}

/// A scan of one segment.
class Scan {
 public:
  Scan(ByteView segment, const SegmentIdentity& identity, const SegmentBounds& bounds, FrameVisitor& visitor)
      : segment_(segment), identity_(identity), bounds_(bounds), visitor_(visitor) {}

  [[nodiscard]] ScanEnd run() {
    while (true) {
      if (bounds_.cut_at != 0 && end_.offset >= bounds_.cut_at) {
        end_.kind = end_.offset == bounds_.cut_at ? ScanEnd::Kind::cut : ScanEnd::Kind::foreign;
        return end_;
      }
      if (!(frame_head_valid(segment_, end_.offset, identity_) ? read_frame() : skip_unreadable())) {
        return end_;
      }
    }
  }

 private:
  /// Reads the frame at the current offset, whose head is valid. False if the scan is over.
  bool read_frame() {
    const FrameHead head = read_frame_head(segment_.substr(end_.offset));
    const ByteView bytes = segment_.substr(end_.offset, head.size);
    std::optional<Frame> frame = decode_frame(bytes, &end_.unknown);
    if (!frame.has_value() || (head.batch_start != batch_start_ && !after_gap_)) {
      // The checksum is valid, so this is not damage: a different program version must have written the frame.
      end_.kind = ScanEnd::Kind::foreign;
      return false;
    }
    if (!check_payloads(*frame, bytes, end_.offset, bounds_.unreadable) && !is_damage()) {
      return false;
    }
    after_gap_ = false;
    batch_start_ = end_.last_batch = head.batch_start;
    visitor_.visit(end_.offset, *frame, bytes);
    end_.offset += head.size;
    if (frame->kind == FrameKind::segment_end) {
      end_.kind = ScanEnd::Kind::closed;
      return false;
    }
    if (frame->kind == FrameKind::batch_end) {
      batch_start_ = end_.offset;
    }
    return true;
  }

  /// Called when there is no valid head at the current offset. Skips the damaged bytes. False if the scan is over.
  bool skip_unreadable() {
    if (!is_damage()) {
      return false;
    }
    const std::uint64_t limit = bounds_.cut_at != 0 ? bounds_.cut_at : segment_.size();
    std::uint64_t budget = 16 * segment_.size();
    const std::uint64_t next = std::min(limit, next_valid_head(segment_, identity_, end_.offset + 1, budget));
    const bool is_continued = bounds_.cut_at != 0 || bounds_.has_later_frames;
    visitor_.lost(end_.offset, next, is_continued ? limit : proof_);
    after_gap_ = true;
    if (next < limit || bounds_.cut_at != 0) {
      end_.offset = next;
      return true;
    }
    end_.kind = is_continued || proof_ != 0 ? ScanEnd::Kind::closed : ScanEnd::Kind::unreadable;
    return false;
  }

  /// True if the unreadable bytes are damage rather than an incomplete write. If false, the scan is over, and `end_`
  /// describes why.
  bool is_damage() {
    if (bounds_.cut_at != 0 || bounds_.has_later_frames) {
      return true;
    }
    proof_ = classify_end(segment_, identity_, batch_start_ != end_.offset, end_);
    // Only the terminator after a complete batch shows that an unreadable block hides no frames.
    const bool may_hide_frames =
        end_.kind != ScanEnd::Kind::clean && bounds_.unreadable.overlap(end_.offset, segment_.size());
    return proof_ != 0 || may_hide_frames;
  }

  const ByteView segment_;
  const SegmentIdentity identity_;
  const SegmentBounds& bounds_;
  FrameVisitor& visitor_;
  ScanEnd end_;
  std::uint64_t batch_start_ = kSegmentHeaderBytes;
  std::uint64_t proof_ = 0;
  bool after_gap_ = false;  ///< damaged bytes were just skipped, so the start of the current batch is unknown
};

}  // namespace

ScanEnd scan_segment(ByteView segment, const SegmentIdentity& identity, const SegmentBounds& bounds,
                     FrameVisitor& visitor) {
  return Scan(segment, identity, bounds, visitor).run();
}

bool holds_frames(ByteView segment, const SegmentIdentity& identity) {
  std::uint64_t budget = 16 * segment.size();
  return next_valid_head(segment, identity, kSegmentHeaderBytes, budget) < segment.size();
}

}  // namespace quorate::wal
