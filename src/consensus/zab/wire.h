#pragma once
// The messages between two replicas of a ZAB group, one struct each, and their encoding.
// ../replicated_log/common_messages.h has the messages shared with Raft. `term` is the epoch.
// Format: a format version byte, a type byte, then the struct's fields in order, as varints. Flags are one byte. Later
// versions add fields after these (contract/message_fields.h).
// Invariants:
//   1. decode() reads what encode() wrote, and allocates nothing.
//   2. It accepts only complete messages with a known format version and type, and with numbers in range.
// Transactions are not included: the runtime attaches them (consensus::Attach). Pure functions.

#include <optional>
#include <variant>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/version.h"
#include "codec/added_fields.h"
#include "consensus/replicated_log/common_messages.h"

namespace quorate::zab {

/// Phase 0: the sender looks for a leader and proposes itself. Changes nothing durable on either side.
struct Notification {
  Term term;     ///< the epoch that the sender has accepted
  EntryId last;  ///< the last entry of the sender's history
};
struct NotificationResponse {
  Term term;       ///< the responder's accepted epoch; the new epoch must be higher
  Term requested;  ///< the notification's epoch
  bool granted = false;
  bool conditional = false;  ///< the responder may have lost its log tail, so its grant counts only if all voters grant
};

/// Phase 1, discovery (the paper's NEWEPOCH): asks for the promise to accept nothing from lower epochs.
struct NewEpoch {
  Term term;
  /// The campaign was started by TimeoutNow, so voters respond even while the leader is alive.
  bool by_transfer = false;
};
/// The response to NewEpoch (the paper's ACK-E).
struct AckEpoch {
  Term term;     ///< the epoch that the responder has accepted
  EntryId last;  ///< the last entry of the responder's history; its epoch is the responder's current epoch
  bool promised = false;
  /// The responder may have lost its log tail, so its promise counts only if all voters promise.
  bool conditional = false;
};

/// Phase 2, synchronisation: carries the history after `previous`. The receiver removes its own conflicting entries.
/// The first transaction of epoch `term` is the paper's NEWLEADER.
struct Sync {
  Term term;
  EntryId previous;
  LogIndex commit;
};
/// Phase 3, broadcast (the paper's PROPOSE): transactions of epoch `term`, in their order.
struct Broadcast {
  Term term;
  LogIndex previous;
  LogIndex commit;
};

[[nodiscard]] inline EntryId previous_of(const Sync& message) { return message.previous; }
/// The transaction before a Broadcast has the Broadcast's epoch, because an epoch's first one is always sent in a Sync.
[[nodiscard]] inline EntryId previous_of(const Broadcast& message) { return {message.previous, message.term}; }

using consensus::AppendAccepted;
using consensus::AppendRejected;
using consensus::CommitNotice;
using consensus::Heartbeat;
using consensus::HeartbeatResponse;
using consensus::Quiesce;
using consensus::ReadRequest;
using consensus::ReadResponse;
using consensus::TimeoutNow;
using consensus::Wake;

using Message = std::variant<Notification, NotificationResponse, NewEpoch, AckEpoch, Sync, Broadcast, AppendAccepted,
                             AppendRejected, Heartbeat, HeartbeatResponse, CommitNotice, ReadRequest, ReadResponse,
                             TimeoutNow, Quiesce, Wake>;

[[nodiscard]] Buffer encode(const Message& message);

/// Decodes a message as `version` would. Returns nullopt if it is malformed, or has a critical field that this version
/// does not know. Such a field is stored in `unknown`.
[[nodiscard]] std::optional<Message> decode(ByteView bytes, Version version = kNewestVersion,
                                            codec::UnknownField* unknown = nullptr);

}  // namespace quorate::zab
