#include "wal/log_format.h"

#include <algorithm>

#include "base/assert.h"
#include "codec/crc32c.h"
#include "codec/endian.h"
#include "codec/reader.h"
#include "codec/short_writer.h"
#include "codec/varint.h"
#include "codec/writer.h"

namespace quorate::wal {
namespace {

constexpr ByteView kMagic = "quorlog\n";
constexpr std::uint8_t kUncertainTail = 1;
constexpr std::size_t kChecksumAt = 12;  // the offset of the checksum in each copy of the header
// The operation code reserved for operations that later versions add; their content is encoded as added fields.
constexpr char kAddedOperation = 8;

std::string encode_copy(const SegmentHeader& header) {
  codec::Writer out;
  out.bytes(kMagic);
  out.u32(kLogFormatVersion);
  out.u32(0);  // placeholder for the checksum, patched below
  out.u64(header.log_id);
  out.u64(header.sequence);
  out.u64(header.first_live);
  out.u64(header.capacity);
  out.u64(header.previous_cut_at);
  out.u64(header.uncertain_tail ? kUncertainTail : 0);
  QUORATE_ASSERT(out.size() == kHeaderCopyBytes, "a header copy has a fixed size", out.size());
  out.patch_u32(kChecksumAt, codec::crc32c(out.view()));
  return out.take();
}

/// Decodes one copy of the header. Fails with ErrorCode::newer_format or ErrorCode::corrupt. Magic, version and
/// checksum have the same offsets in every version, so that a later version is recognised.
Result<SegmentHeader> decode_copy(ByteView copy) {
  codec::Reader in(copy);
  const bool magic = in.bytes(kMagic.size()) == kMagic;
  const std::uint32_t version = in.u32();
  const std::uint32_t checksum = in.u32();
  std::uint32_t computed = codec::crc32c(copy.substr(0, kChecksumAt));
  computed = codec::crc32c(ByteView("\0\0\0\0", 4), computed);
  computed = codec::crc32c(copy.substr(kChecksumAt + 4), computed);
  if (!magic || checksum != computed) {
    return fail(ErrorCode::corrupt, "the segment header is damaged");
  }
  if (version > kLogFormatVersion) {
    return fail(ErrorCode::newer_format, "the log has format version " + std::to_string(version) +
                                             "; this program reads versions up to " +
                                             std::to_string(kLogFormatVersion));
  }
  SegmentHeader header;
  header.log_id = in.u64();
  header.sequence = in.u64();
  header.first_live = in.u64();
  header.capacity = in.u64();
  header.previous_cut_at = in.u64();
  header.uncertain_tail = (in.u64() & kUncertainTail) != 0;
  const bool has_bad_first_live = header.first_live == 0 || header.first_live > header.sequence;
  const bool cuts_into_header = header.previous_cut_at != 0 && header.previous_cut_at < kSegmentHeaderBytes;
  if (header.log_id == 0 || has_bad_first_live || cuts_into_header) {
    return fail(ErrorCode::corrupt, "the segment header has impossible values");
  }
  return header;
}

/// Computes a frame's checksum. `tail` is the rest of the frame head after the checksum field, followed by the frame's
/// description.
std::uint32_t frame_checksum(const SegmentIdentity& identity, std::uint64_t offset, ByteView tail) {
  codec::ShortWriter place;
  place.u64(identity.log_id);
  place.u64(identity.sequence);
  place.u64(offset);
  return codec::crc32c(tail, codec::crc32c(place.view()));
}

void append_sized(std::string& out, ByteView bytes) {
  codec::append_varint(out, bytes.size());
  out.append(bytes);
}

void append_op(std::string& out, const LogOp& op, std::vector<std::uint32_t>& checksums) {
  using Kind = LogOp::Kind;
  out.push_back(static_cast<char>(op.kind));
  switch (op.kind) {
    case Kind::set_state: append_sized(out, op.blob.view()); break;
    case Kind::put: {
      checksums.push_back(codec::crc32c(op.entry.payload.view()));
      codec::ShortWriter put;
      put.varint(op.entry.id.index.value());
      put.varint(op.entry.id.term.value());
      put.u8(op.entry.kind);
      put.varint(op.entry.payload.size());
      put.u32(checksums.back());
      out.append(put.view());
      break;
    }
    case Kind::truncate_from: codec::append_varint(out, op.entry.id.index.value()); break;
    case Kind::reset_to:
    case Kind::restore_base:
    case Kind::discard_below:
      codec::append_varint(out, op.entry.id.index.value());
      codec::append_varint(out, op.entry.id.term.value());
      codec::append_varint(out, op.generation.value());
      append_sized(out, op.blob.view());
      break;
    case Kind::set_cell:
      append_sized(out, op.key.view());
      append_sized(out, op.blob.view());
      break;
    case Kind::remove_group: codec::append_varint(out, op.generation.value()); break;
  }
}

LogOp read_op(codec::Reader& in, std::uint32_t& payload_size, std::uint32_t& payload_checksum) {
  using Kind = LogOp::Kind;
  LogOp op;
  op.kind = static_cast<Kind>(in.u8());
  if (op.kind < Kind::set_state || op.kind > Kind::remove_group) {
    in.set_failed();
    return op;
  }
  if (op.kind == Kind::remove_group) {
    op.generation = Generation(in.varint());
    return op;
  }
  if (op.kind == Kind::set_cell) {
    op.key = Buffer::copy_of(in.sized_bytes());
  }
  if (op.kind == Kind::set_state || op.kind == Kind::set_cell) {
    op.blob = Buffer::copy_of(in.sized_bytes());
    return op;
  }
  op.entry.id.index = LogIndex(in.varint());
  if (op.kind == Kind::truncate_from) {
    return op;
  }
  op.entry.id.term = Term(in.varint());
  if (op.kind == Kind::put) {
    op.entry.kind = in.u8();
    const std::uint64_t size = in.varint();
    if (size > kMaxFrameBytes) {
      in.set_failed();
    }
    payload_size = static_cast<std::uint32_t>(size);
    payload_checksum = in.u32();
    return op;
  }
  op.generation = Generation(in.varint());
  op.blob = Buffer::copy_of(in.sized_bytes());
  return op;
}

}  // namespace

std::string encode_segment_header(const SegmentHeader& header) {
  std::string block(kSegmentHeaderBytes, '\0');
  const std::string copy = encode_copy(header);
  block.replace(0, copy.size(), copy);
  block.replace(kHeaderSecondCopyAt, copy.size(), copy);
  return block;
}

Result<SegmentHeader> decode_segment_header(ByteView block) {
  QUORATE_ASSERT(block.size() == kSegmentHeaderBytes, "a header block has a fixed size", block.size());
  const Result<SegmentHeader> first = decode_copy(block.substr(0, kHeaderCopyBytes));
  const Result<SegmentHeader> second = decode_copy(block.substr(kHeaderSecondCopyAt, kHeaderCopyBytes));
  if (!second.has_value() && second.error().code == ErrorCode::newer_format) {
    return second;
  }
  if (!first.has_value()) {
    return first.error().code == ErrorCode::newer_format ? first : second;
  }
  // The copies differ only if the last header write was torn. That write was starting a new segment in this file, and
  // the segment has no data yet, so it is safe to take the newer copy.
  return second.has_value() && second->sequence > first->sequence ? second : first;
}

FrameHead read_frame_head(ByteView bytes) {
  QUORATE_ASSERT(bytes.size() >= kFrameHeadBytes, "a head needs its bytes", bytes.size());
  return {.checksum = codec::load<std::uint32_t>(bytes.data()),
          .batch_start = codec::load<std::uint32_t>(bytes.data() + 4),
          .size = codec::load<std::uint32_t>(bytes.data() + 8),
          .meta_size = codec::load<std::uint32_t>(bytes.data() + 12)};
}

void seal_frame(std::string& bytes, std::size_t head_at, FrameHead head, const SegmentIdentity& identity,
                std::uint64_t offset) {
  char* at = bytes.data() + head_at;
  codec::store(at + 4, head.batch_start);
  codec::store(at + 8, head.size);
  codec::store(at + 12, head.meta_size);
  const ByteView tail = ByteView(bytes).substr(head_at + 4, kFrameHeadBytes - 4 + head.meta_size);
  codec::store(at, frame_checksum(identity, offset, tail));
}

bool frame_head_valid(ByteView segment, std::uint64_t offset, const SegmentIdentity& identity) {
  if (offset > segment.size() || segment.size() - offset < kFrameHeadBytes + 1) {
    return false;
  }
  const ByteView bytes = segment.substr(offset);
  const FrameHead head = read_frame_head(bytes);
  // A batch begins after the segment's header, and no later than its frames.
  if (head.batch_start < kSegmentHeaderBytes || head.batch_start > offset) {
    return false;
  }
  const bool has_bad_size = head.size > bytes.size() || head.size < kFrameHeadBytes;
  if (head.meta_size == 0 || has_bad_size || head.meta_size > head.size - kFrameHeadBytes) {
    return false;
  }
  return head.checksum == frame_checksum(identity, offset, bytes.substr(4, kFrameHeadBytes - 4 + head.meta_size));
}

void append_end_frame(std::string& out, FrameKind kind, const EndFrame& end) {
  out.append(kFrameHeadBytes, '\0');
  out.push_back(static_cast<char>(kind));
  codec::append_varint(out, end.first_live);
  out.push_back(static_cast<char>(end.uncertain_tail ? kUncertainTail : 0));
}

void append_group_meta(std::string& out, GroupId group, WriteSeq write_seq, const std::vector<LogOp>& ops,
                       std::vector<std::uint32_t>& checksums) {
  out.push_back(static_cast<char>(FrameKind::group));
  codec::append_varint(out, group.value());
  codec::append_varint(out, write_seq.value());
  codec::append_varint(out, ops.size());
  for (const LogOp& op : ops) {
    append_op(out, op, checksums);
  }
}

std::optional<Frame> decode_frame(ByteView bytes, codec::UnknownField* unknown) {
  const FrameHead head = read_frame_head(bytes);
  codec::Reader in(bytes.substr(kFrameHeadBytes, head.meta_size));
  Frame frame;
  frame.kind = static_cast<FrameKind>(in.u8());
  std::uint64_t payload_at = kFrameHeadBytes + head.meta_size;
  if (frame.kind == FrameKind::batch_end || frame.kind == FrameKind::segment_end) {
    frame.end.first_live = in.varint();
    frame.end.uncertain_tail = (in.u8() & kUncertainTail) != 0;
  } else if (frame.kind == FrameKind::group) {
    frame.group = GroupId(in.varint());
    frame.write_seq = WriteSeq(in.varint());
    for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
      if (in.take_if(kAddedOperation)) {
        (void)codec::skip_sized_added_fields(in, unknown);
        continue;
      }
      Frame::Payload payload;
      payload.op = frame.ops.size();
      frame.ops.push_back(read_op(in, payload.size, payload.checksum));
      if (in.ok() && frame.ops.back().kind == LogOp::Kind::put) {
        if (payload.size > head.size - payload_at) {
          return std::nullopt;
        }
        payload.offset = static_cast<std::uint32_t>(payload_at);
        payload_at += payload.size;
        frame.payloads.push_back(payload);
      }
    }
  } else {
    return std::nullopt;
  }
  const bool has_removal_among_others =
      frame.ops.size() > 1 && std::ranges::count(frame.ops, LogOp::Kind::remove_group, &LogOp::kind) > 0;
  if (!codec::skip_added_fields(in, unknown) || payload_at != head.size || has_removal_among_others) {
    return std::nullopt;
  }
  return frame;
}

}  // namespace quorate::wal
