#pragma once
// Short texts for the events and violations of a run. Pure functions.
// Range 7 is "r7", the seventh transactional range is "t7", and node 2 is "n2".

#include <span>
#include <string>

#include "base/ids.h"
#include "ranges/store/range_state_machine.h"
#include "ranges/store/request.h"

namespace quorate::ranges::simulated {

[[nodiscard]] std::string text_of(RangeId range);
[[nodiscard]] std::string text_of(NodeId node);
[[nodiscard]] std::string text_of(std::span<const NodeId> nodes);
/// The text of a range bound. The bound of a transactional range is decoded first.
[[nodiscard]] std::string bound_text(ByteView bound);
/// For example: "r7 v3 [k10,k25) voters n1,n2,n4"
[[nodiscard]] std::string text_of(const Descriptor& range);
[[nodiscard]] std::string text_of(const RangeState& state);
[[nodiscard]] std::string text_of(std::span<const Pair> pairs);
[[nodiscard]] std::string text_of(const Request& request);
[[nodiscard]] std::string text_of(const Reply& reply);

}  // namespace quorate::ranges::simulated
