#pragma once
// A large request that a follower has forwarded is not sent back to it. The leader sends only the command's header,
// and the follower completes the entry from the request, which it still holds for its client. So a write through a
// follower crosses its link once (docs/internals/design/network.md#peer-links).
//
// Invariant: a completed payload has the checksum of the leader's. If the follower no longer has the request, the
// message counts as lost, and the leader sends the whole entry again.
// Format: docs/internals/formats/group_message.md. Pure functions, used on the loop.

#include <cstddef>
#include <optional>
#include <span>
#include <string>

#include "base/ids.h"
#include "group/group_events.h"
#include "group/message.h"

namespace quorate::group {

/// Shorter requests are sent back. They would save little, and each one that the follower lacks costs a round trip.
inline constexpr std::size_t kMinOmittedBytes = 16U << 10;

/// Cuts each command that `receiver` has forwarded down to its header. Returns GroupMessage::omitted.
[[nodiscard]] std::string omit_forwarded_requests(NodeId receiver, std::span<wal::LogEntry> entries);

/// Completes the entries of a received message from the requests that `service` holds. Returns the bytes that it has
/// added, or nullopt if a request is missing or the message is malformed. The entries are then unusable.
[[nodiscard]] std::optional<std::size_t> restore_forwarded_requests(GroupMessage& message, const GroupEvents& service);

}  // namespace quorate::group
