#pragma once
// Plans leadership transfers: away from draining nodes, to balance leader counts, and to balance load as long as the
// counts stay even.

#include "ranges/placement/layout.h"

namespace quorate::ranges::placement {

/// A transfer is quick, so a draining node loses its leaders long before its replicas.
void drain_leaders(Layout& layout);

void balance_leaders(Layout& layout);

}  // namespace quorate::ranges::placement
