#pragma once
// The messages between two replicas of a Raft group, one struct each, and their encoding.
// ../replicated_log/common_messages.h has the messages shared with ZAB.
// Encoding: layout version (1 byte), type (1 byte), then the struct's fields in order, as varints. Flags are one byte;
// the rare flag `uncounted` is the last field, and is only there if true. Later versions add fields after these
// (contract/message_fields.h).
// Invariants: 1. decode reads what encode wrote.
//             2. decode accepts only complete messages of a known layout and type with plausible numbers; it allocates
//                nothing.
// Entries are not included: the runtime attaches them (consensus::Attach). Pure functions.

#include <optional>
#include <variant>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/version.h"
#include "codec/added_fields.h"
#include "consensus/replicated_log/common_messages.h"

namespace quorate::raft {

/// Asks whether the receiver would vote for the sender. Changes nothing durable on either side (thesis 9.6).
struct PreVoteRequest {
  Term term;     ///< the term that the sender would campaign in
  EntryId last;  ///< the last entry in the sender's log
};
struct PreVoteResponse {
  Term term;       ///< the responder's term
  Term requested;  ///< the request's term
  bool granted = false;
  bool conditional = false;  ///< the responder may have lost its log tail, so its grant counts only if all voters grant
};

/// RequestVote (paper, figure 2).
struct VoteRequest {
  Term term;
  EntryId last;
  /// The campaign was started by TimeoutNow, so voters respond even while the leader is alive.
  bool by_transfer = false;
};
struct VoteResponse {
  Term term;
  bool granted = false;
  /// The responder may have lost its log tail, so its vote counts only if all voters vote for the candidate.
  bool conditional = false;
};

/// AppendEntries (Raft paper, figure 2), handled in ../replicated_log/append_entries.h. The attached entries follow
/// `previous` without a gap. A message without entries is a probe.
struct AppendEntries {
  Term term;
  EntryId previous;
  LogIndex commit;
};
[[nodiscard]] inline EntryId previous_of(const AppendEntries& message) { return message.previous; }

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

using Message = std::variant<PreVoteRequest, PreVoteResponse, VoteRequest, VoteResponse, AppendEntries, AppendAccepted,
                             AppendRejected, Heartbeat, HeartbeatResponse, CommitNotice, ReadRequest, ReadResponse,
                             TimeoutNow, Quiesce, Wake>;

[[nodiscard]] Buffer encode(const Message& message);

/// Decodes a message as `version` would. Returns nullopt if it is malformed, or has a critical field that this version
/// does not know. Such a field is stored in `unknown`.
[[nodiscard]] std::optional<Message> decode(ByteView bytes, Version version = kNewestVersion,
                                            codec::UnknownField* unknown = nullptr);

}  // namespace quorate::raft
