#pragma once
// Formats the common messages and the hard state as text, for scenarios. The parameter `term` is a ready-made phrase
// such as " in term 3" or " in epoch 3". Pure functions.

#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "consensus/replicated_log/common_messages.h"

namespace quorate::consensus {

/// Formats an entry id as index@term, for example "7@2".
[[nodiscard]] std::string describe_entry(const EntryId& id);
/// Formats a vote, for example "granted" or "granted if all others do".
[[nodiscard]] std::string describe_vote(bool granted, bool conditional);

[[nodiscard]] std::string describe(const AppendAccepted& message, const std::string& term);
[[nodiscard]] std::string describe(const AppendRejected& message, const std::string& term);
[[nodiscard]] std::string describe(const Heartbeat& message, const std::string& term);
[[nodiscard]] std::string describe(const HeartbeatResponse& message, const std::string& term);
[[nodiscard]] std::string describe(const CommitNotice& message, const std::string& term);
[[nodiscard]] std::string describe(const ReadRequest& message, const std::string& term);
[[nodiscard]] std::string describe(const ReadResponse& message, const std::string& term);
[[nodiscard]] std::string describe(const TimeoutNow& message, const std::string& term);
[[nodiscard]] std::string describe(const Quiesce& message, const std::string& term);
[[nodiscard]] std::string describe(const Wake& message, const std::string& term);

/// Formats the hard state, for example "term 2 vote n3" or "term 0 vote none".
[[nodiscard]] std::string describe_state(ByteView blob);
/// The inverse of describe_state(). The part "vote ..." is optional.
[[nodiscard]] std::optional<Buffer> parse_state(std::string_view words);

}  // namespace quorate::consensus
