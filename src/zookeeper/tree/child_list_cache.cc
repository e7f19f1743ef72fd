#include "zookeeper/tree/child_list_cache.h"

namespace quorate::zookeeper::tree {

std::optional<ByteView> ChildListCache::find(const NodeTable& nodes, NodeIndex parent, std::size_t& names_left) {
  const NodeExtra extra = nodes.extra(parent);
  if (extra.child_count < kMinChildren) {
    return std::nullopt;
  }
  if (parent != parent_) {
    parent_ = parent;
    next_ = extra.first_child;
    encoded_ = {};
    encoded_.count(extra.child_count);
    return std::nullopt;
  }
  for (; next_ != kNoNode && names_left > 0 && encoded_.size() <= kMaxBytes; --names_left) {
    encoded_.string(nodes.name(next_));
    next_ = nodes.at(next_).next;
  }
  return next_ == kNoNode ? std::optional(encoded_.view()) : std::nullopt;
}

}  // namespace quorate::zookeeper::tree
