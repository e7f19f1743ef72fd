#pragma once
// Moves replicas of healthy ranges between usable nodes: first apart, by zone and host; then to even counts; then to
// even sizes. A later goal never makes an earlier one worse, so the moves come to an end.

#include "ranges/placement/layout.h"

namespace quorate::ranges::placement {

void balance_replicas(Layout& layout);

}  // namespace quorate::ranges::placement
