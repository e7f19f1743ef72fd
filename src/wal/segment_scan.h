#pragma once
// Scans a segment up to the end of its frames, and classifies that end.
//
// Invariants:
// 1. The visitor gets the frames in order, and is notified of every damaged payload and every damaged gap.
// 2. Confirmed frames are never mistaken for an incomplete write, unless their end frame is lost too: see
//    docs/internals/formats/log.md, "The end of the log". An unreadable block never is.
// 3. The work is linear in the segment's size, for any content.
// Pure; used by recovery.

#include <cstdint>

#include "base/bytes.h"
#include "wal/log_format.h"
#include "wal/unreadable_blocks.h"

namespace quorate::wal {

/// Where and why the scan ended.
struct ScanEnd {
  enum class Kind : std::uint8_t {
    closed,      ///< after a segment_end frame: the log continues in the next segment
    cut,         ///< at the offset where an earlier recovery truncated the segment
    clean,       ///< after a complete batch; no later frame of this segment exists
    torn,        ///< the last batch is incomplete, so it was never confirmed
    uncertain,   ///< the last batch was written completely, but is damaged
    unreadable,  ///< at a block that the device cannot read, after which there is no frame
    foreign,     ///< at a frame whose checksum is valid, but which this program cannot decode
  };
  Kind kind = Kind::clean;
  std::uint64_t offset = kSegmentHeaderBytes;      ///< the offset just after the last complete frame
  std::uint64_t last_batch = kSegmentHeaderBytes;  ///< start of the batch that contains the last complete frame
  std::uint64_t torn_bytes = 0;                    ///< size of the torn or uncertain batch, as far as it is known
  codec::UnknownField unknown;                     ///< set if the scan ends at a frame that a later version wrote
};

/// Facts about this segment that are known from other segments, or from the device.
struct SegmentBounds {
  /// If not 0, the offset at which recovery truncated this segment, according to the next segment's header.
  std::uint64_t cut_at = 0;
  bool has_later_frames = false;  ///< later segments contain frames, so an unreadable end of this segment is damage
  UnreadableBlocks unreadable{};
};

class FrameVisitor {
 public:
  virtual ~FrameVisitor() = default;
  /// Called for each frame. `bytes` is its encoding, at `offset` in the segment. `frame` marks damaged payloads.
  virtual void visit(std::uint64_t offset, Frame& frame, ByteView bytes) = 0;
  /// The bytes from `from` to `to` held durable frames, and cannot be read. `proof` is the offset of a later frame that
  /// shows that they were durable, or 0 if an unreadable block may hide that frame.
  virtual void lost(std::uint64_t from, std::uint64_t to, std::uint64_t proof) = 0;
};

[[nodiscard]] ScanEnd scan_segment(ByteView segment, const SegmentIdentity& identity, const SegmentBounds& bounds,
                                   FrameVisitor& visitor);

/// True if the segment contains a valid frame with this identity at any offset.
[[nodiscard]] bool holds_frames(ByteView segment, const SegmentIdentity& identity);

}  // namespace quorate::wal
