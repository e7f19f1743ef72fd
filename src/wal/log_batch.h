#pragma once
// The content of one write of the log: frames of any groups, and an end frame.
//
// Invariants:
// 1. Large payloads are not copied: the batch keeps their buffers, and the write gathers them.
// 2. Nothing changes after place(), so the views stay valid during the write.
// Owned by the log, on its loop.

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "wal/log.h"
#include "wal/log_format.h"

namespace quorate::wal {

class LogBatch {
 public:
  struct FrameRef {
    GroupId group;
    WriteSeq write_seq;
    std::uint64_t serial = 0;
    std::size_t head_at = 0;   ///< the offset of the frame's head in bytes_
    std::uint64_t offset = 0;  ///< counted from the batch's first byte
    std::uint32_t size = 0;
    std::uint32_t meta_size = 0;
  };
  struct PutRef {
    GroupId group;
    LogIndex index;
    std::uint64_t serial = 0;
    std::uint64_t offset = 0;  ///< the payload's offset from the batch's first byte
  };

  /// Adds a group's frame. Returns the payload checksum of each put in `ops`; the span is valid until the next add().
  std::span<const std::uint32_t> add(GroupId group, WriteSeq write_seq, std::uint64_t serial,
                                     const std::vector<LogOp>& ops);

  /// Sets the content of the end frame. Called once it is known which segments this batch makes obsolete.
  void set_end(const EndFrame& end) { end_ = end; }
  /// Sets the batch's offset in the segment, adds the end frame and computes all frame heads.
  void place(const SegmentIdentity& identity, std::uint64_t start, FrameKind end_kind);
  /// Empties the batch, but keeps its memory for later frames.
  void clear();
  [[nodiscard]] std::size_t memory_bytes() const { return bytes_.capacity() + puts_.capacity() * sizeof(PutRef); }

  /// Size of the frames without the end frame. A segment needs this much space plus kEndRoom.
  [[nodiscard]] std::uint64_t frame_bytes() const { return size_; }
  [[nodiscard]] bool has_frames() const { return !frames_.empty(); }
  [[nodiscard]] const std::vector<FrameRef>& frames() const { return frames_; }
  [[nodiscard]] const std::vector<PutRef>& puts() const { return puts_; }
  [[nodiscard]] std::uint64_t last_serial() const { return frames_.empty() ? 0 : frames_.back().serial; }

  // Valid only after place():
  [[nodiscard]] std::span<const ByteView> parts() const { return parts_; }
  [[nodiscard]] std::uint64_t start() const { return start_; }
  /// Where the next batch begins: directly after this batch's end frame, overwriting the zero bytes that terminate the
  /// log.
  [[nodiscard]] std::uint64_t end_offset() const { return start_ + size_; }
  [[nodiscard]] const EndFrame& end() const { return end_; }
  [[nodiscard]] FrameKind end_kind() const { return end_kind_; }
  [[nodiscard]] std::uint64_t written_bytes() const { return size_ + kTerminatorBytes; }

 private:
  /// A large payload that is written from its own buffer instead of being copied. On disk it precedes `bytes_[at]`.
  struct Gathered {
    std::size_t at = 0;
    Buffer payload;
  };
  void gather();

  std::string bytes_;  ///< frame heads, frame descriptions and small payloads
  std::vector<Gathered> gathered_;
  std::vector<FrameRef> frames_;
  std::vector<PutRef> puts_;
  std::vector<std::uint32_t> checksums_;
  std::vector<ByteView> parts_;
  std::uint64_t size_ = 0;
  std::uint64_t start_ = 0;
  EndFrame end_;
  FrameKind end_kind_ = FrameKind::batch_end;
};

}  // namespace quorate::wal
