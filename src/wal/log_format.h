#pragma once
// The on-disk format of a log segment: header, frames, batches. docs/internals/formats/log.md describes each of them.
//
// Invariants:
// 1. A frame's checksum includes log, segment and offset, so it is valid in one place only.
// 2. Each payload has its own checksum in the frame's description. No byte is checksummed twice.
// 3. A batch begins where the previous one ends, and is written only after that one is durable. So `batch_start` in a
//    frame tells what was durable when it was written.
// 4. Every batch ends with an end frame. Damage before a readable end frame is therefore not an incomplete write.
// Pure; any thread.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "codec/added_fields.h"
#include "wal/log.h"

namespace quorate::wal {

inline constexpr std::uint32_t kLogFormatVersion = 1;
inline constexpr std::uint64_t kSegmentHeaderBytes = 4096;  ///< frames begin at this offset in a segment
inline constexpr std::uint64_t kHeaderCopyBytes = 64;
inline constexpr std::uint64_t kHeaderSecondCopyAt = 2048;

/// Identifies a segment. Durable before the segment's first frame is written.
struct SegmentHeader {
  std::uint64_t log_id = 0;           ///< random, the same in all segments of a log
  std::uint64_t sequence = 0;         ///< 1, 2, 3, ... in the order of use; never reused
  std::uint64_t first_live = 0;       ///< earlier segments were obsolete when this header was written
  std::uint64_t capacity = 0;         ///< size of the file when it was created; a shorter file is damaged
  std::uint64_t previous_cut_at = 0;  ///< if not 0, recovery truncated the previous segment at this offset
  bool uncertain_tail = false;        ///< the bytes cut off at `previous_cut_at` may have been reported as durable
  friend bool operator==(const SegmentHeader&, const SegmentHeader&) = default;
};

/// Encodes the whole header block, which contains two copies of the header.
[[nodiscard]] std::string encode_segment_header(const SegmentHeader& header);
/// Fails with ErrorCode::corrupt if neither copy of the header is readable, and with ErrorCode::newer_format if a later
/// version wrote it. The latter error names that version and this program's.
[[nodiscard]] Result<SegmentHeader> decode_segment_header(ByteView block);

/// Identifies a segment in checksums: every frame checksum covers this identity and the frame's offset.
struct SegmentIdentity {
  std::uint64_t log_id = 0;
  std::uint64_t sequence = 0;
};

enum class FrameKind : std::uint8_t {
  group = 1,        ///< the changes of one group, from one consensus::Persist effect
  batch_end = 2,    ///< the last frame of a write
  segment_end = 3,  ///< the last frame of a write; the log continues in the next segment
};

inline constexpr std::size_t kFrameHeadBytes = 16;
/// Zero bytes written after a batch; no frame begins with that many zeros.
inline constexpr std::size_t kTerminatorBytes = 8;
/// Space for an end frame and its terminator.
inline constexpr std::size_t kEndRoom = kFrameHeadBytes + 16 + kTerminatorBytes;
/// Hard limit on the size of frames and batches, regardless of the options.
inline constexpr std::uint64_t kMaxFrameBytes = 1ULL << 30;

/// The fixed part of a frame. Its description (`meta`) follows, then the payloads.
struct FrameHead {
  std::uint32_t checksum = 0;     ///< covers segment identity, offset, the other three fields and the description
  std::uint32_t batch_start = 0;  ///< everything before this offset was durable when the frame was written
  std::uint32_t size = 0;         ///< total size of the frame: head, metadata and payloads
  std::uint32_t meta_size = 0;
};

[[nodiscard]] FrameHead read_frame_head(ByteView bytes);
/// Writes `head`, with its checksum, into `bytes` at `head_at`. The frame's description must already follow it there.
/// `offset` is the frame's offset in its segment.
void seal_frame(std::string& bytes, std::size_t head_at, FrameHead head, const SegmentIdentity& identity,
                std::uint64_t offset);
/// True if the head and description at `offset` of `segment` are valid there. Payloads are not checked.
[[nodiscard]] bool frame_head_valid(ByteView segment, std::uint64_t offset, const SegmentIdentity& identity);

/// The contents of an end frame.
struct EndFrame {
  std::uint64_t first_live = 0;  ///< earlier segments are obsolete once this frame is durable
  bool uncertain_tail = false;   ///< an earlier recovery may have lost acknowledged writes; not resolved yet
};

/// Appends an end frame to `out`: zeros in place of its header, which is filled in later, then the encoded `end`.
void append_end_frame(std::string& out, FrameKind kind, const EndFrame& end);

/// Appends to `out` the description of a group's frame: the part between the frame's head and its payloads. Appends the
/// payload checksum of each put to `checksums`. The payloads must follow in the order of the puts.
void append_group_meta(std::string& out, GroupId group, WriteSeq write_seq, const std::vector<LogOp>& ops,
                       std::vector<std::uint32_t>& checksums);

/// A decoded frame. The payloads of its puts are not set; `payloads` says where each of them is, in order.
struct Frame {
  struct Payload {
    std::size_t op = 0;        ///< index of the put in Frame::ops
    std::uint32_t offset = 0;  ///< counted from the frame's first byte
    std::uint32_t size = 0;
    std::uint32_t checksum = 0;
    bool damaged = false;  ///< the checksum does not match; set by the segment scan
  };
  FrameKind kind = FrameKind::group;
  GroupId group;
  WriteSeq write_seq;
  std::vector<LogOp> ops;
  std::vector<Payload> payloads;
  EndFrame end;
};

/// Decodes a frame whose head is valid. Returns nullopt if the frame's description (the metadata after the head) is
/// invalid, or the payloads do not match the frame's size. It also fails for an unknown critical field, which it stores
/// in `unknown`.
[[nodiscard]] std::optional<Frame> decode_frame(ByteView frame, codec::UnknownField* unknown = nullptr);

}  // namespace quorate::wal
