#pragma once
// The encoding of calls at cluster version 6, which release 0.7 reads. Each call has a prefix of its own there, and the
// caller's incarnation and number are among the fields of its body. So a declaration must not use those field numbers.
//
// Delete this adapter, and CallMessage::has_old_encoding, when kOldestVersion reaches kFirstVersionWithCalls.
// Format: docs/internals/formats/member_calls.md#cluster-version-6. Pure functions, used on the loop.

#include <optional>

#include "base/bytes.h"
#include "service/calls/call_message.h"

namespace quorate::service {

/// The call must be one that release 0.7 has.
[[nodiscard]] Buffer encode_old_request(const CallMessage& request);
/// `request` must be a result of decode_old_message().
[[nodiscard]] Buffer encode_old_response(const CallMessage& request, ByteView body);
/// The result's body still has the fields of the incarnation and the number, which its field list skips.
[[nodiscard]] std::optional<CallMessage> decode_old_message(const Buffer& bytes);

}  // namespace quorate::service
