#pragma once
// The messages by which a node gets lost payloads from other nodes (payload_repair.h).
//
// Invariant: decoding reads only inside the message, and allocates no more than the received bytes justify.
// Format, to the byte: docs/internals/formats/payload_repair_message.md. Pure functions, used on the loop.

#include <cstddef>
#include <optional>
#include <span>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "codec/added_fields.h"

namespace quorate::group {

/// The most entries in one question; a longer question is refused.
inline constexpr std::size_t kMaxEntriesPerRequest = 64;

/// Asks for the payloads of these entries.
struct PayloadRequest {
  std::vector<EntryId> entries;  ///< 1 to kMaxEntriesPerRequest
  /// The sender also takes a snapshot that contains these entries. Older programs neither write nor read this field.
  bool accepts_snapshot = false;
};

/// The payload of one entry that was asked for.
struct PayloadResponse {
  EntryId entry;
  Buffer payload;
};

/// The sender lacks an entry that was asked for, and its replica of the group does not need it.
struct PayloadNotNeeded {};

using PayloadRepairMessage = std::variant<PayloadRequest, PayloadResponse, PayloadNotNeeded>;

/// The parts of the message on the wire.
[[nodiscard]] std::vector<Buffer> encode_payload_repair_message(const PayloadRepairMessage& message);
/// Nothing if the bytes break the format, or have a critical field that this program does not know; then `unknown`
/// names it. A payload points into `bytes`.
[[nodiscard]] std::optional<PayloadRepairMessage> decode_payload_repair_message(const Buffer& bytes,
                                                                                codec::UnknownField* unknown = nullptr);

}  // namespace quorate::group
