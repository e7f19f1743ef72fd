#pragma once
// The encoding of calls at cluster version 6, which release 0.7 reads. It has two forms:
//
//   - Most calls have a prefix of their own, and the caller's incarnation and number are among the fields of the body.
//     So a declaration must not use those field numbers.
//   - The library's calls are "old queries": items in the messages of the group's request engine. Their bodies are
//     values without field numbers. The n-th value is field n of the declaration.
//
// When kOldestVersion reaches kFirstVersionWithCalls, delete this adapter, the `old` fields of CallMessage,
// MemberCalls::connect_old_queries() and ServiceTransport::set_filter().
// Format: docs/internals/formats/member_calls.md#cluster-version-6. Used on the loop.

#include <functional>
#include <optional>

#include "base/bytes.h"
#include "service/calls/call_message.h"

namespace quorate::service {

class ServiceTransport;

// ---- calls with a prefix

/// The call must be one that release 0.7 has.
[[nodiscard]] Buffer encode_old_request(const CallMessage& request);
/// `request` must be a result of decode_old_message().
[[nodiscard]] Buffer encode_old_response(const CallMessage& request, ByteView body);
/// The result's body still has the fields of the incarnation and the number, which its field list skips.
[[nodiscard]] std::optional<CallMessage> decode_old_message(const Buffer& bytes);

// ---- old queries

[[nodiscard]] bool is_old_query(const CallMessage& request);
/// Returns false if the transport has not completed its hello exchange with `to`.
[[nodiscard]] bool send_old_query(ServiceTransport& transport, NodeId to, const CallMessage& request);
/// Without a body, it sends a refusal.
void respond_to_old_query(ServiceTransport& transport, NodeId self, NodeId to, const CallMessage& request,
                          const std::optional<Buffer>& body);
/// From now on, `receive` gets the old queries that arrive, and their responses. `own` is this member's incarnation.
void receive_old_queries(ServiceTransport& transport, Incarnation own,
                         std::function<void(NodeId from, const CallMessage& message)> receive);

}  // namespace quorate::service
