#pragma once
// Short texts for the events and violations of a run. Range 7 is "r7", and node 2 is "n2". Pure functions.

#include <span>
#include <string>

#include "base/ids.h"
#include "ranges/store/range_machine.h"
#include "ranges/store/request.h"

namespace quorate::ranges::simulated {

[[nodiscard]] std::string text_of(RangeId range);
[[nodiscard]] std::string text_of(NodeId node);
[[nodiscard]] std::string text_of(std::span<const NodeId> nodes);
/// "r7 v3 [k10,k25) voters n1,n2,n4"
[[nodiscard]] std::string text_of(const Descriptor& range);
[[nodiscard]] std::string text_of(const RangeState& state);
[[nodiscard]] std::string text_of(std::span<const Pair> pairs);
[[nodiscard]] std::string text_of(const Request& request);
[[nodiscard]] std::string text_of(const Reply& reply);

}  // namespace quorate::ranges::simulated
