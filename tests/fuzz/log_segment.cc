// Gives arbitrary bytes to WAL recovery. It must return a result or refuse them, and a second recovery must
// return the same.

#include <cstddef>
#include <cstdint>
#include <cstdlib>

#include "simulator/fakes/files.h"
#include "simulator/fakes/loop.h"
#include "target.h"
#include "wal/log.h"
#include "wal/log_format.h"

namespace quorate::fuzz::log_segment {

using namespace wal;  // NOLINT(google-build-using-namespace)

void run(ByteView input) {
  // The header is valid, so that the fuzzer reaches the frames. A mutation cannot guess a frame's checksum, so it is
  // computed here. Each length byte gives the size of a frame's description.
  const SegmentIdentity identity{7, 1};
  std::string segment = encode_segment_header({.log_id = 7, .sequence = 1, .first_live = 1, .capacity = 4096});
  ByteView rest = input;
  auto batch_start = static_cast<std::uint32_t>(segment.size());
  while (rest.size() > 2) {
    const auto meta =
        static_cast<std::uint32_t>(std::min<std::size_t>(static_cast<unsigned char>(rest[0]) + 1U, rest.size() - 2));
    const std::uint32_t payload = static_cast<unsigned char>(rest[1]) % 64;
    const auto size_of_frame = static_cast<std::uint32_t>(kFrameHeadBytes) + meta + payload;
    const std::size_t at = segment.size();
    segment.append(kFrameHeadBytes, '\0');
    segment.append(rest.substr(2, meta));
    segment.append(payload, 'p');
    seal_frame(segment, at, {.batch_start = batch_start, .size = size_of_frame, .meta_size = meta}, identity, at);
    if (rest[2] != 1) {
      batch_start = static_cast<std::uint32_t>(segment.size());
    }
    rest.remove_prefix(2 + meta);
  }
  fakes::TestDisk disk;
  disk.files["log/segment-000001"].durable = segment;
  fakes::TestLoop loop;
  fakes::TestEntropy entropy(1);
  std::uint64_t frames = 0;
  for (int incarnation = 0; incarnation < 2; ++incarnation) {
    fakes::TestFiles files(disk);
    Recovery recovery;
    const auto log = Log::open(files, loop, loop, entropy, "log", {.segment_bytes = 64U << 10}, recovery);
    if (!log.has_value()) {
      if (incarnation == 1) {
        std::abort();  // recovery must accept again what it has accepted once
      }
      return;
    }
    if (incarnation == 1 && recovery.frames != frames) {
      std::abort();
    }
    frames = recovery.frames;
    loop.crash();
  }
}

std::string frame_of(ByteView description, unsigned payload_bytes) {
  return tagged(static_cast<unsigned>(description.size() - 1), tagged(payload_bytes, description));
}

std::string batch_of(const std::vector<LogOp>& ops, unsigned payload_bytes) {
  std::string meta;
  std::vector<std::uint32_t> checksums;
  append_group_meta(meta, GroupId(1), WriteSeq(1), ops, checksums);
  std::string end;
  append_end_frame(end, FrameKind::batch_end, {.first_live = 1});
  return frame_of(meta, payload_bytes) + frame_of(ByteView(end).substr(kFrameHeadBytes), 0);
}

Seeds seeds() {
  const LogOp put{.kind = LogOp::Kind::put, .entry = {{LogIndex(1), Term(1)}, 1, Buffer::copy_of("ppp")}};
  const LogOp removal{.kind = LogOp::Kind::remove_group};
  return {batch_of({put}, 3), batch_of({removal}, 0), batch_of({removal, removal}, 0)};
}

const Target kTarget("log_segment", seeds, run);

}  // namespace quorate::fuzz::log_segment
