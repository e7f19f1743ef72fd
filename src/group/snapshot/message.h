#pragma once
// The messages by which one replica of a group sends a snapshot to another.
//
//  sender                                   receiver
//  SnapshotOffer{id, membership}  -------->  asks its core
//                                 <--------  SnapshotChunkRequest{from chunk 0, up to the window's end}
//  SnapshotChunk 0, 1, ...        -------->  checks and stores; each chunk allows one more
//                                 <--------  SnapshotChunkRequest{from chunk 1, ...}
//  last chunk: checksum of all    -------->  makes everything durable, then uses it as its state
//                                 <--------  SnapshotEnd{succeeded}
//
// A chunk may travel inside a CompressedChunk. Chunks and probes are ordered, and all other messages are urgent.
// While the sender gets no response:
//
//  SnapshotOffer, again           -------->  the sender is still there
//                                 <--------  SnapshotChunkRequest
//  SnapshotProbe{round, sent}     -------->  arrives after the chunks; only if some of them are missing:
//                                 <--------  SnapshotChunkRequest{again, round}
//
// Invariants:
// 1. A damaged chunk, or one of another session or number, does not decode: its checksum covers session, number and
//    content.
// 2. Decoding reads only inside the message, and allocates no more than the received bytes justify.
// Format: docs/internals/formats/snapshot_message.md. Pure functions, used on the loop.

#include <cstdint>
#include <optional>
#include <span>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/version.h"
#include "codec/added_fields.h"
#include "consensus/contract/entry.h"
#include "env/record_store.h"
#include "group/lineage/lineage.h"

namespace quorate::group {

/// The largest size that a CompressedChunk may announce. A larger chunk travels uncompressed.
inline constexpr std::size_t kMaxExpandedChunkBytes = 4U << 20;

/// Identifies one attempt to send a snapshot to one receiver; increases with each attempt and each incarnation of the
/// sender.
using SnapshotSession = std::uint64_t;

/// To the receiver: offers a snapshot of everything up to `id`. Repeated while the receiver is silent.
struct SnapshotOffer {
  SnapshotSession session = 0;
  EntryId id;
  consensus::Membership membership;  ///< in effect at `id`
  /// True if this offer responds to a PayloadRequest. The receiving replica has not started yet, and the offer does not
  /// come from the sender's core.
  bool replaces_payloads = false;
  Lineage lineage{};             ///< ends with `id`; empty if the sender keeps none
  std::uint64_t size_bytes = 0;  ///< about the disk space that the receiver needs; 0: unknown
};

/// To the sender: all chunks below `next` have arrived, and the chunks in [`next`, `end`) may be sent.
struct SnapshotChunkRequest {
  SnapshotSession session = 0;
  std::uint64_t next = 0;
  std::uint64_t end = 0;
  bool again = false;  ///< chunks from `next` on are lost: send them again
  bool accepts_compressed = false;
  std::uint64_t round = 0;  ///< of the probe that has shown the loss
};

/// To the receiver: the chunks below `sent` were queued before this message. So those that have not
/// arrived are lost. A timer could not tell that from a slow link.
struct SnapshotProbe {
  SnapshotSession session = 0;
  std::uint64_t round = 0;  ///< from 1; increases whenever the sender goes back to a lost chunk
  std::uint64_t sent = 0;
};

/// To the receiver: consecutive records. Their keys omit group and generation.
struct SnapshotChunk {
  SnapshotSession session = 0;
  std::uint64_t number = 0;
  std::vector<env::RecordPage::Sizes> sizes;
  Buffer bytes;           ///< keys and values, concatenated
  std::uint32_t sum = 0;  ///< checksum of this chunk's content; feeds the checksum of the whole snapshot
  /// Only in the last chunk: the checksum of all contents, and the number of records.
  struct Trailer {
    std::uint32_t sum = 0;
    std::uint64_t records = 0;
  };
  std::optional<Trailer> whole;
};

/// To the receiver: an encoded SnapshotChunk with the same session and number, compressed by env::Compressor.
struct CompressedChunk {
  SnapshotSession session = 0;
  std::uint64_t number = 0;
  std::size_t plain_bytes = 0;
  Buffer bytes;
};

/// In both directions: the session has ended.
struct SnapshotEnd {
  enum class Outcome : std::uint8_t { succeeded = 1, failed = 2 };
  SnapshotSession session = 0;
  Outcome outcome = Outcome::failed;
  std::uint64_t missing_bytes = 0;  ///< the free space that the receiver lacks for SnapshotOffer::size_bytes
};

using SnapshotMessage =
    std::variant<SnapshotOffer, SnapshotChunkRequest, SnapshotChunk, CompressedChunk, SnapshotEnd, SnapshotProbe>;

/// Encodes the message as the list of buffers to send. A chunk's `sum` is not encoded; see chunk_checksum().
[[nodiscard]] std::vector<Buffer> encode_snapshot_message(const SnapshotMessage& message);
/// Returns nullopt if the bytes are malformed, a checksum does not match, or there is a critical field that this
/// version does not know. Such a field is reported in `unknown`.
[[nodiscard]] std::optional<SnapshotMessage> decode_snapshot_message(const Buffer& bytes,
                                                                     codec::UnknownField* unknown = nullptr);

/// The checksum of a chunk's content.
[[nodiscard]] std::uint32_t chunk_checksum(std::span<const env::RecordPage::Sizes> sizes, ByteView bytes);
/// The checksum of all chunks so far, computed from the running checksum and that of the next chunk.
[[nodiscard]] std::uint32_t extend_checksum(std::uint32_t before, std::uint32_t chunk);

}  // namespace quorate::group
