#pragma once
// The messages by which a node gets lost payloads from other nodes (payload_repair.h).
//
// Invariant: decoding reads only inside the message, and allocates no more than the received bytes justify.
// Format: docs/internals/formats/payload_repair_message.md. Pure functions, used on the loop.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "codec/added_fields.h"

namespace quorate::group {

/// Maximum number of entries in one request. A longer request is rejected.
inline constexpr std::size_t kMaxEntriesPerRequest = 64;

/// Asks for the payloads of these entries.
struct PayloadRequest {
  std::vector<EntryId> entries;  ///< 1 to kMaxEntriesPerRequest
  /// True if the sender also accepts a snapshot that covers these entries. Older versions neither write nor read this
  /// field.
  bool accepts_snapshot = false;
};

/// The payload of one requested entry.
struct PayloadResponse {
  EntryId entry;
  Buffer payload;
};

/// The sender lacks a requested entry, and its replica of the group does not need it.
struct PayloadNotNeeded {};

/// Follows a request, and asks whether it has been served. A timer could not tell a loss from a slow link.
struct PayloadProbe {
  std::uint64_t request = 0;  ///< the number of requests that preceded it
};

/// The response to a probe. It follows all payloads that the earlier requests will get.
struct PayloadsSent {
  std::uint64_t request = 0;  ///< as in the probe
};

using PayloadRepairMessage =
    std::variant<PayloadRequest, PayloadResponse, PayloadNotNeeded, PayloadProbe, PayloadsSent>;

/// Encodes the message as the list of buffers to send.
[[nodiscard]] std::vector<Buffer> encode_payload_repair_message(const PayloadRepairMessage& message);
/// Returns nullopt if the bytes are malformed, or have a critical field that this version does not know; then `unknown`
/// names it. A payload points into `bytes`.
[[nodiscard]] std::optional<PayloadRepairMessage> decode_payload_repair_message(const Buffer& bytes,
                                                                                codec::UnknownField* unknown = nullptr);

}  // namespace quorate::group
