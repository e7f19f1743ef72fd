#pragma once
// Explains why members refuse each other's links. Pure functions.

#include <string>
#include <string_view>

#include "node/health/report.h"

namespace quorate::health {

struct RefusalCause {
  peer::RefusalCode code;
  /// True if the refused node is at fault. If false, the error only says that the two sides differ.
  bool blames_refused;
  std::string_view kind;
  std::string_view headline;  ///< the text that follows the member's name in the finding's headline
  std::string_view advice;
};

/// Null if there is no finding for this refusal.
[[nodiscard]] const RefusalCause* find_refusal_cause(peer::RefusalCode code);
/// The link's error as a suffix, such as ": refused". Empty if there is none, or if `peer` is null.
[[nodiscard]] std::string cause_of(const PeerReport* peer);

}  // namespace quorate::health
