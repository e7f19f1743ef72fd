#include "ranges/store/descriptor.h"

#include <algorithm>

namespace quorate::ranges {

bool Descriptor::has_voter(NodeId node) const { return std::ranges::binary_search(voters, node); }

bool Descriptor::has_member(NodeId node) const { return has_voter(node) || std::ranges::binary_search(learners, node); }

}  // namespace quorate::ranges
