#pragma once
// Formats the writes and the state of replicas as text. Pure functions. Each returns one line without a newline.

#include <functional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "consensus/contract/core.h"
#include "consensus/contract/effect.h"

namespace quorate::scenarios {

/// Describes a protocol's hard state: "term 2 vote n3".
using StateFormatter = std::function<std::string(ByteView blob)>;
/// Describes a protocol's durable cell, beginning with its name. May be empty if no output shows cells.
using CellFormatter = std::function<std::string(ByteView cell, ByteView blob)>;

/// Formats a term as "2", or a ballot, which includes its proposer, as "2.n1".
[[nodiscard]] std::string to_text(Term term);
/// The inverse of to_text(Term).
[[nodiscard]] Term parse_term(std::string_view text);
/// Formats an entry id as index@term, such as "3@2".
[[nodiscard]] std::string to_text(const EntryId& id);
/// Formats an entry as its id and payload, such as "3@2 x<-1". If the payload is not text, only its size is shown.
[[nodiscard]] std::string to_text(const consensus::Entry& entry);
[[nodiscard]] std::string format_membership(const consensus::Membership& membership);
/// Describes a data loss as a suffix for a status line, such as ", lost its log's end". Empty if there is no loss.
[[nodiscard]] std::string_view format_loss(const consensus::Loss& loss);
[[nodiscard]] std::string_view format_timer(consensus::TimerKind kind);
/// Formats a disk write, such as "term 2 vote n3, cut from 5, 5@2 y<-2". Consecutive commands that are not text are
/// summarized, as in "5..9@2 5 commands".
[[nodiscard]] std::string format_persist(const consensus::Persist& write, const StateFormatter& describe_state,
                                         const CellFormatter& describe_cell = {});

}  // namespace quorate::scenarios
