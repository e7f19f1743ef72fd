#include "zookeeper/tree/frozen_nodes.h"

#include <utility>

namespace quorate::zookeeper::tree {

FrozenNodes::~FrozenNodes() {
  if (const std::shared_ptr<FrozenReaders> readers = readers_.lock()) {
    for (const Key& key : keys_) {
      readers->by_part_.erase(key);
    }
    readers->bytes_ -= bytes_;
  }
}

void FrozenNodes::freeze(Part part, std::int64_t id) {
  const std::shared_ptr<FrozenReaders>& readers = tree_.frozen_readers();
  if (keys_.empty()) {
    readers_ = readers;
    number_ = ++readers->last_number_;
  }
  if (const Key key{part, id, number_}; readers->by_part_.emplace(key, this).second) {
    keys_.push_back(key);
  }
}

void FrozenNodes::set_shared_limit(std::size_t bytes) {
  if (const std::shared_ptr<FrozenReaders> readers = readers_.lock()) {
    readers->limit_bytes_ = bytes;
  }
}

void FrozenNodes::charge(std::size_t bytes) {
  FrozenReaders& readers = *tree_.frozen_readers();
  bytes_ += bytes;
  readers.bytes_ += bytes;
  const std::size_t margin = bytes_ > FrozenReaders::kFewBytes ? 0 : readers.limit_bytes_ / 4;
  if (readers.bytes_ > readers.limit_bytes_ + margin) {
    is_lost_ = true;
    links_ = decltype(links_)();
    contents_ = decltype(contents_)();
    readers.bytes_ -= std::exchange(bytes_, 0);
  }
}

void FrozenNodes::save(Part part, NodeIndex node) {
  constexpr std::size_t kTableBytes = 32;  // overhead of a table entry, besides its value
  const bool is_link = part == Part::child_names || part == Part::owned_paths;
  if (is_lost_ || (is_link ? links_.contains(node) : contents_.contains(node))) {
    return;
  }
  if (is_link) {
    const Link link = part == Part::child_names ? child(node) : owned(node);
    links_[node] = {std::string(link.name), link.next};
    charge(kTableBytes + sizeof(SavedLink) + link.name.size());
    return;
  }
  const Content now = content(node);
  const bool may_read = is_readable(node, caller());
  contents_[node] = {now.stat, now.data.transform([](ByteView data) { return std::string(data); }), may_read};
  charge(kTableBytes + sizeof(SavedContent) + now.data.value_or(ByteView()).size());
}

FrozenNodes::Link FrozenNodes::child(NodeIndex node) const {
  const auto saved = links_.find(node);
  return saved == links_.end() ? Link{tree_.nodes().name(node), tree_.nodes().at(node).next}
                               : Link{saved->second.name, saved->second.next};
}

FrozenNodes::Link FrozenNodes::owned(NodeIndex node) {
  if (const auto saved = links_.find(node); saved != links_.end()) {
    return {saved->second.name, saved->second.next};
  }
  // Most nodes of a list are siblings. The parent of a frozen node exists, so its index has not been reused.
  const NodeIndex parent = tree_.nodes().at(node).parent;
  if (std::exchange(path_parent_, parent) == parent) {
    path_.replace(path_.rfind('/') + 1, std::string::npos, tree_.nodes().name(node));
  } else {
    path_ = tree_.nodes().path(node);
  }
  return {path_, tree_.nodes().extra(node).next_owned};
}

FrozenNodes::Content FrozenNodes::content(NodeIndex node) const {
  const auto saved = contents_.find(node);
  return saved == contents_.end() ? Content{tree_.stat(node), tree_.nodes().data(node)}
                                  : Content{saved->second.stat, saved->second.data};
}

bool FrozenNodes::is_readable(NodeIndex node, const Caller& caller) const {
  const auto saved = contents_.find(node);
  return saved == contents_.end() ? tree_.allows(caller, Permission::read, node) : saved->second.is_readable;
}

void FrozenReaders::before_change(const NodeTable& nodes, NodeIndex node) {
  save(FrozenNodes::Part::content, node, node);
  save(FrozenNodes::Part::child_contents, nodes.at(node).parent, node);
}

/// Saves, for open readers, everything that removing `node` changes. That includes the previous element in its parent's
/// child list and in its session's ephemeral list, whose `next` link changes.
void FrozenReaders::before_removal(const NodeTable& nodes, NodeIndex node) {
  const Node& place = nodes.at(node);
  before_change(nodes, node);
  before_change(nodes, place.parent);
  save(FrozenNodes::Part::child_names, place.parent, node);
  save(FrozenNodes::Part::child_names, place.parent, place.previous);
  if (const NodeExtra extra = nodes.extra(node); extra.owner != 0) {
    save(FrozenNodes::Part::owned_paths, extra.owner, node);
    save(FrozenNodes::Part::owned_paths, extra.owner, extra.previous_owned);
  }
}

void FrozenReaders::save(FrozenNodes::Part part, std::int64_t id, NodeIndex node) {
  const FrozenNodes::Key last{part, id, UINT64_MAX};
  for (auto reader = by_part_.lower_bound({part, id, 0});
       node != kNoNode && reader != by_part_.end() && reader->first <= last; ++reader) {
    reader->second->save(part, node);
  }
}

}  // namespace quorate::zookeeper::tree
