#pragma once
// Transfers the leadership of ranges: away from draining nodes; to even counts; and to even load, as far as the counts
// stay even.

#include "ranges/placement/layout.h"

namespace quorate::ranges::placement {

/// A transfer is quick. So a draining node loses its leaders long before its replicas.
void drain_leaders(Layout& layout);

void balance_leaders(Layout& layout);

}  // namespace quorate::ranges::placement
