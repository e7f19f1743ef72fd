#pragma once
// Explains why members refuse each other's links. The error texts come from net/peer/handshake.cc, possibly of another
// version. Pure functions.

#include <string_view>

#include "base/ids.h"

namespace quorate::health {

struct RefusalCause {
  std::string_view begins;  ///< the prefix of the link's error
  bool names_member;        ///< the first node in that text is at fault; else the two sides only differ
  std::string_view kind;
  std::string_view headline;  ///< completes "member n3 ..."
  std::string_view advice;
};

/// Null if the link failed for another reason.
[[nodiscard]] const RefusalCause* find_refusal_cause(std::string_view link_error);
/// The first node that the text names; none if there is none.
[[nodiscard]] NodeId first_node_in(std::string_view link_error);

}  // namespace quorate::health
