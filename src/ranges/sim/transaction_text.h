#pragma once
// Short texts for the operations of transactions. Pure functions.

#include <string>

#include "ranges/mvcc/reply.h"

namespace quorate::ranges::simulated {

/// Formats a timestamp as in "@1250.3": the last five digits of its milliseconds, and its logical counter.
[[nodiscard]] std::string time_text(mvcc::Timestamp ts);
[[nodiscard]] std::string gc_state_text(const mvcc::GcState& gc_state);
[[nodiscard]] std::string operation_text(const mvcc::Operation& operation);
/// Formats a reply for appending to a line: the text is empty or begins with a space.
[[nodiscard]] std::string reply_text(const mvcc::Reply& reply);

}  // namespace quorate::ranges::simulated
