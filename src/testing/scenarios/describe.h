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

/// "2"; for a ballot, which contains its proposer, "2.n1".
[[nodiscard]] std::string to_text(Term term);
/// The inverse of to_text(Term).
[[nodiscard]] Term parse_term(std::string_view text);
/// "3@2": index and term.
[[nodiscard]] std::string to_text(const EntryId& id);
/// "3@2 x<-1"; if the payload is not text, only its size.
[[nodiscard]] std::string to_text(const consensus::Entry& entry);
[[nodiscard]] std::string format_membership(const consensus::Membership& membership);
/// ", lost its log's end"; empty if there is no loss.
[[nodiscard]] std::string_view format_loss(const consensus::Loss& loss);
[[nodiscard]] std::string_view format_timer(consensus::TimerKind kind);
/// "term 2 vote n3, cut from 5, 5@2 y<-2". Several commands in a row that are not text: "5..9@2 5 commands".
[[nodiscard]] std::string format_persist(const consensus::Persist& write, const StateFormatter& describe_state,
                                         const CellFormatter& describe_cell = {});

}  // namespace quorate::scenarios
