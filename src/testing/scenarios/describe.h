#pragma once
// Descriptions of what replicas write and hold. Pure functions. Each returns one line without line end.

#include <functional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "consensus/contract/core.h"
#include "consensus/contract/effect.h"

namespace quorate::scenarios {

/// Describes a protocol's small durable state: "term 2 vote n3".
using StateWords = std::function<std::string(ByteView blob)>;
/// Describes a protocol's durable cell, beginning with its name. May be empty if no output shows cells.
using CellWords = std::function<std::string(ByteView cell, ByteView blob)>;

/// "2"; for a ballot, which contains its proposer, "2.n1".
[[nodiscard]] std::string words(Term term);
/// The reverse of words(Term).
[[nodiscard]] Term term_of_words(std::string_view words);
/// "3@2": index and term.
[[nodiscard]] std::string words(const EntryId& id);
/// "3@2 x<-1"; if the payload is not text, only its size.
[[nodiscard]] std::string words(const consensus::Entry& entry);
[[nodiscard]] std::string membership_words(const consensus::Membership& membership);
/// ", lost its log's end"; empty if there is no loss.
[[nodiscard]] std::string_view loss_words(const consensus::Loss& loss);
[[nodiscard]] std::string_view timer_words(consensus::TimerKind kind);
/// "term 2 vote n3, cut from 5, 5@2 y<-2". Several commands in a row that are not text: "5..9@2 5 commands".
[[nodiscard]] std::string persist_words(const consensus::Persist& write, const StateWords& describe_state,
                                        const CellWords& describe_cell = {});

}  // namespace quorate::scenarios
