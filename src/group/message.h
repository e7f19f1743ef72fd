#pragma once
// A consensus message between two replicas of a group: the core's own bytes, the attached log entries, and the fields
// that later versions add.
//
// Invariants:
// 1. Attached entries have consecutive indexes, so only the first index is encoded. Terms are run-length encoded.
// 2. Payloads are never copied: they are sent as separate parts, and arrive as slices of the received buffer.
// 3. Decoding reads only inside the message, and never allocates more than the received bytes justify.
// Format: docs/internals/formats/group_message.md. Pure functions, used on the loop.

#include <cstddef>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/version.h"
#include "codec/added_fields.h"
#include "consensus/contract/entry.h"
#include "wal/log.h"

namespace quorate::group {

/// The first cluster version in which a message may omit requests.
inline constexpr Version kFirstVersionWithOmittedRequests = 6;

/// A decoded message. `core_bytes` and the entries point into the decoded buffer.
struct GroupMessage {
  ByteView core_bytes;
  std::vector<consensus::Entry> entries;
  ByteView lineage;  ///< an encoded LineageMessage, or empty
  ByteView omitted;  ///< lists the entries that the receiver must complete (forwarded_requests.h), or is empty
};

/// Appends the parts of the message on the wire to `parts`: a small header, then the payloads unchanged. The indexes of
/// `entries` are consecutive. `scratch` belongs to the caller, so that its memory is reused.
void encode_message(ByteView core_bytes, std::span<const wal::LogEntry> entries, std::string& scratch,
                    std::vector<Buffer>& parts, ByteView lineage = {}, ByteView omitted = {});

/// Decodes a received message into `out`, whose memory is reused. Returns false if the bytes are malformed, or have an
/// unknown critical field, which `unknown` then names. After a failure the content of `out` is undefined.
[[nodiscard]] bool decode_message(const Buffer& message, GroupMessage& out, codec::UnknownField* unknown = nullptr);

}  // namespace quorate::group
