#pragma once
// Explains why members refuse each other's links. The error texts come from net/peer/handshake.cc, possibly of another
// version. Pure functions.

#include <string>
#include <string_view>

#include "base/ids.h"

namespace quorate::health {

struct RefusalCause {
  std::string_view begins;  ///< the prefix of the link's error
  /// True if the first node that the error names is at fault. If false, the error only says that the two sides differ.
  bool names_member;
  std::string_view kind;
  std::string_view headline;  ///< the text that follows the member's name in the finding's headline
  std::string_view advice;
};

/// Looks up the cause of a refusal by its error text. Null if the link failed for another reason.
[[nodiscard]] const RefusalCause* find_refusal_cause(std::string_view link_error);
/// The id of the first node that `link_error` names; none if it names no node.
[[nodiscard]] NodeId first_node_in(std::string_view link_error);
/// `link_error` as it is shown to users. Nodes of other versions parse the texts on the wire, so those never change.
[[nodiscard]] std::string display_text_of(std::string_view link_error);

}  // namespace quorate::health
