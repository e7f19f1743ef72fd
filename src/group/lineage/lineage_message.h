#pragma once
// The message in which replicas describe their logs. It is an added field of a group's message (group/message.h).
//
// Format: docs/internals/formats/group_message.md. Pure functions.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "group/lineage/lineage.h"

namespace quorate::group {

struct LogSummary {
  std::uint64_t version = 0;        ///< rises whenever the sender's lineage or role changes
  Lineage lineage{};                ///< includes the uncommitted entries, up to the first gap
  std::uint32_t last_checksum = 0;  ///< of the lineage's last entry; 0: not known
  LogIndex committed{};
  EntryId end{};  ///< the highest index and the highest term in the log
  Term term{};    ///< the sender's current term
  std::vector<NodeId> voters{};
  bool can_lead = false;
  bool wants_summary = false;    ///< the receiver should respond with its own
  bool awaits_election = false;  ///< the receiver should campaign or offer a snapshot if it has more
  /// The sender already had a leader when the receiver proved that the sender's disk was rolled back.
  bool has_served_unaware = false;
  bool requires_fence = false;  ///< see FileStateMachine::requires_fence()
  bool has_leader = false;
  /// The other voters of the last committed membership and of later ones. They may still elect a leader.
  std::vector<NodeId> former_voters{};

  friend bool operator==(const LogSummary&, const LogSummary&) = default;
};

struct LineageMessage {
  std::uint64_t acknowledged = 0;  ///< the version of the receiver's summary that the sender has checked; 0: none
  std::optional<LogSummary> summary{};

  friend bool operator==(const LineageMessage&, const LineageMessage&) = default;
};

[[nodiscard]] std::string encode_lineage_message(const LineageMessage& message);
/// Returns nullopt if the bytes are malformed.
[[nodiscard]] std::optional<LineageMessage> decode_lineage_message(ByteView bytes);

}  // namespace quorate::group
