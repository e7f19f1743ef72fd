#include "zookeeper/tree/node_table.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "codec/short_writer.h"
#include "codec/varint.h"

namespace quorate::zookeeper::tree {
namespace {

// A node's "text" is one block that holds, in order: the name size, the name, the data size plus one (0: null), the
// data, and the history. All numbers are varints. A field that has not changed since the node was created takes one
// byte.

/// Reads a varint. No bounds checks are needed, because the table wrote these bytes itself.
inline std::uint64_t take_number(const char*& at) {
  std::uint64_t value = 0;
  for (unsigned shift = 0;; shift += 7) {
    const std::uint64_t byte = static_cast<unsigned char>(*at++);
    value |= (byte & 0x7FU) << shift;
    if (byte < 0x80) {
      return value;
    }
  }
}

ByteView take_name(const char*& at) {
  const std::size_t size = take_number(at);
  return {std::exchange(at, at + size), size};
}

std::optional<ByteView> take_data(const char*& at) {
  const std::size_t size = take_number(at);
  return size == 0 ? std::nullopt : std::optional(ByteView(std::exchange(at, at + size - 1), size - 1));
}

/// Copies `bytes` to `to`, and returns the address just past them. The copy is skipped if they are already in place, as
/// a name or unchanged data may be.
char* put_bytes(char* to, ByteView bytes) {
  if (bytes.data() != to) {
    bytes.copy(to, bytes.size());
  }
  return to + bytes.size();
}

/// Encodes `to - from` as a zigzag value. The subtraction wraps around instead of overflowing, because imported nodes
/// may have arbitrary values.
std::uint64_t difference(std::int64_t to, std::int64_t from) {
  return codec::zigzag(static_cast<std::int64_t>(static_cast<std::uint64_t>(to) - static_cast<std::uint64_t>(from)));
}

std::int64_t sum(std::int64_t from, std::uint64_t difference) {
  return static_cast<std::int64_t>(static_cast<std::uint64_t>(from) +
                                   static_cast<std::uint64_t>(codec::unzigzag(difference)));
}

codec::ShortWriter encode_history(const NodeHistory& history) {
  codec::ShortWriter out;
  out.varint(difference(history.czxid, 0));
  out.varint(difference(history.mzxid, history.czxid));
  out.varint(difference(history.ctime_ms, 0));
  out.varint(difference(history.mtime_ms, history.ctime_ms));
  out.varint(difference(history.version, 0));
  return out;
}

}  // namespace

NodeTable::NodeTable(HashKey hash_key) : hash_name_{hash_key} {
  nodes_.grow();
  at(kRoot).text = make_text("", {}, ByteView());
  size_ = 1;
}

BlockPool::Handle NodeTable::make_text(ByteView name, const NodeHistory& history, std::optional<ByteView> data,
                                       BlockPool::Handle present) {
  const ByteView bytes = data.value_or(ByteView());
  const std::size_t data_mark = data ? bytes.size() + 1 : 0;
  const codec::ShortWriter times = encode_history(history);
  const std::size_t size = codec::varint_size(name.size()) + name.size() + codec::varint_size(data_mark) +
                           bytes.size() + times.view().size();
  const BlockPool::Handle handle = texts_.fits(present, size) ? present : texts_.take(size);
  char* to = put_bytes(codec::store_varint(texts_.at(handle), name.size()), name);
  to = put_bytes(codec::store_varint(to, data_mark), bytes);
  put_bytes(to, times.view());
  return handle;
}

ByteView NodeTable::name(NodeIndex index) const {
  const char* text = texts_.at(at(index).text);
  return take_name(text);
}

std::optional<ByteView> NodeTable::data(NodeIndex index) const {
  const char* text = texts_.at(at(index).text);
  static_cast<void>(take_name(text));
  return take_data(text);
}

NodeContent NodeTable::content(NodeIndex index) const {
  const char* text = texts_.at(at(index).text);
  NodeContent content;
  content.name = take_name(text);
  content.data = take_data(text);
  NodeHistory& history = content.history;
  history.czxid = sum(0, take_number(text));
  history.mzxid = sum(history.czxid, take_number(text));
  history.ctime_ms = sum(0, take_number(text));
  history.mtime_ms = sum(history.ctime_ms, take_number(text));
  history.version = static_cast<std::int32_t>(sum(0, take_number(text)));
  return content;
}

void NodeTable::change(NodeIndex index, const NodeHistory& history, std::optional<ByteView> data) {
  const char* before = texts_.at(at(index).text);
  const ByteView name = take_name(before);
  data_bytes_ -= take_data(before).value_or(ByteView()).size();
  data_bytes_ += data.value_or(ByteView()).size();
  BlockPool::Handle& present = at(index).text;
  if (const BlockPool::Handle text = make_text(name, history, data, present); text != present) {
    texts_.deallocate(std::exchange(present, text));
  }
}

std::string NodeTable::path(NodeIndex index) const {
  if (index == kRoot) {
    return "/";
  }
  std::size_t size = 0;
  for (NodeIndex node = index; node != kRoot; node = at(node).parent) {
    size += name(node).size() + 1;
  }
  std::string path(size, '/');
  for (NodeIndex node = index; node != kRoot; node = at(node).parent) {
    const ByteView part = name(node);
    size -= part.size();
    std::ranges::copy(part, path.begin() + static_cast<std::ptrdiff_t>(size));
    --size;
  }
  return path;
}

NodeExtra NodeTable::extra(NodeIndex index) const {
  const Node& node = at(index);
  return node.extra == 0 ? NodeExtra{.pzxid = history(index).czxid} : extras_[node.extra];
}

NodeExtra NodeTable::extra(NodeIndex index, const NodeHistory& history) const {
  const Node& node = at(index);
  return node.extra == 0 ? NodeExtra{.pzxid = history.czxid} : extras_[node.extra];
}

NodeExtra& NodeTable::mutable_extra(NodeIndex index) {
  Node& node = at(index);
  if (node.extra == 0) {
    if (free_extra_ == 0) {
      free_extra_ = static_cast<std::uint32_t>(extras_.size());
      extras_.grow();
    }
    node.extra = free_extra_;
    free_extra_ = extras_[node.extra].next_owned;
    ++used_extras_;
    extras_[node.extra] = NodeExtra{.pzxid = history(index).czxid};
  }
  return extras_[node.extra];
}

/// The arrays never shrink, so their free elements count. Up to a quarter of them does not: scattered deletions free no
/// page, but must make room for new nodes.
std::uint64_t NodeTable::memory_bytes() const {
  const auto counted = [](std::uint64_t used, std::uint64_t allocated) { return std::max(used, allocated / 4 * 3); };
  return texts_.memory_bytes() + counted(size_, nodes_.size()) * sizeof(Node) +
         counted(used_extras_, extras_.size()) * sizeof(NodeExtra) + slots_ * sizeof(NodeIndex);
}

// ---- names ----------------------------------------------------------------------------------------------------

std::uint64_t NodeTable::hash(NodeIndex parent, ByteView name) const {
  std::uint64_t value = hash_name_(name) ^ (std::uint64_t{parent} * 0x9E3779B97F4A7C15ULL);
  value = (value ^ (value >> 32)) * 0xD6E8FEB86659FD93ULL;
  return value ^ (value >> 32);
}

NodeIndex NodeTable::child(NodeIndex parent, ByteView name) const {
  const std::uint64_t wanted = hash(parent, name);
  const Shard& shard = shards_[wanted % kShards];
  if (shard.slots.empty()) {
    return kNoNode;
  }
  const std::size_t mask = shard.slots.size() - 1;
  for (std::size_t slot = wanted / kShards & mask; shard.slots[slot] != kNoNode; slot = (slot + 1) & mask) {
    const NodeIndex index = shard.slots[slot];
    if (at(index).parent == parent && this->name(index) == name) {
      return index;
    }
  }
  return kNoNode;
}

NodeIndex NodeTable::find(ByteView path) const {
  if (path.empty() || path == "/") {
    return kRoot;
  }
  NodeIndex node = path.front() == '/' ? kRoot : kNoNode;
  for (std::size_t begin = 1; node != kNoNode && begin <= path.size();) {
    const std::size_t end = std::min(path.find('/', begin), path.size());
    node = child(node, path.substr(begin, end - begin));
    begin = end + 1;
  }
  return node;
}

void NodeTable::grow(Shard& shard) {
  const std::vector<NodeIndex> old = std::exchange(shard.slots, {});
  shard.slots.resize(std::max<std::size_t>(4, old.size() * 2));
  slots_ += shard.slots.size() - old.size();
  const std::size_t mask = shard.slots.size() - 1;
  for (const NodeIndex index : old) {
    if (index != kNoNode) {
      std::size_t slot = hash(index) / kShards & mask;
      while (shard.slots[slot] != kNoNode) {
        slot = (slot + 1) & mask;
      }
      shard.slots[slot] = index;
    }
  }
}

void NodeTable::enter(NodeIndex index) {
  const std::uint64_t value = hash(index);
  Shard& shard = shards_[value % kShards];
  if ((shard.used + std::size_t{1}) * 8 > shard.slots.size() * 7) {
    grow(shard);
  }
  const std::size_t mask = shard.slots.size() - 1;
  std::size_t slot = value / kShards & mask;
  while (shard.slots[slot] != kNoNode) {
    slot = (slot + 1) & mask;
  }
  shard.slots[slot] = index;
  ++shard.used;
}

void NodeTable::leave(NodeIndex index) {
  const std::uint64_t value = hash(index);
  Shard& shard = shards_[value % kShards];
  const std::size_t mask = shard.slots.size() - 1;
  std::size_t hole = value / kShards & mask;
  while (shard.slots[hole] != index) {
    hole = (hole + 1) & mask;
  }
  // Backward-shift deletion: move later entries into the hole if it would otherwise end their probe sequence.
  for (std::size_t slot = (hole + 1) & mask; shard.slots[slot] != kNoNode; slot = (slot + 1) & mask) {
    const std::size_t home = hash(shard.slots[slot]) / kShards & mask;
    if (((slot - home) & mask) >= ((slot - hole) & mask)) {
      shard.slots[hole] = shard.slots[slot];
      hole = slot;
    }
  }
  shard.slots[hole] = kNoNode;
  --shard.used;
}

// ---- nodes ----------------------------------------------------------------------------------------------------

NodeIndex NodeTable::add(NodeIndex parent, ByteView name, const NodeHistory& history, std::optional<ByteView> data) {
  if (free_node_ == kNoNode) {
    free_node_ = static_cast<NodeIndex>(nodes_.size());
    nodes_.grow();
  }
  const NodeIndex index = free_node_;
  free_node_ = at(index).next;
  NodeExtra& above = mutable_extra(parent);
  Node& node = at(index);
  node.text = make_text(name, history, data);
  node.parent = parent;
  node.next = above.first_child;
  if (above.first_child != kNoNode) {
    at(above.first_child).previous = index;
  }
  above.first_child = index;
  ++above.child_count;
  enter(index);
  ++size_;
  data_bytes_ += data.value_or(ByteView()).size();
  return index;
}

void NodeTable::remove(NodeIndex index) {
  detach(index);
  if (first_retired_ != kNoNode && at(index).extra != 0) {
    at(index).next = std::exchange(kept_ancestor_, index);
  } else {
    free(index);
  }
}

void NodeTable::reclaim(NodeIndex index) {
  if (kept_ancestor_ == index) {
    kept_ancestor_ = at(index).next;
    free(index);
  }
}

void NodeTable::retire(NodeIndex index) {
  detach(index);
  mutable_extra(index).created_children = extra(at(index).parent).created_children;
  at(index).next = kNoNode;
  (first_retired_ == kNoNode ? first_retired_ : at(last_retired_).next) = index;
  last_retired_ = index;
}

NodeTable::Retired NodeTable::take_retired() {
  const NodeIndex index = first_retired_;
  QUORATE_ASSERT(index != kNoNode, "only retired nodes are taken");
  Retired retired{path(index), extra(index).created_children};
  first_retired_ = at(index).next;
  free(index);
  while (first_retired_ == kNoNode && kept_ancestor_ != kNoNode) {
    reclaim(kept_ancestor_);
  }
  return retired;
}

void NodeTable::detach(NodeIndex index) {
  QUORATE_ASSERT(index != kRoot && extra(index).child_count == 0, "only a leaf is removed", index);
  leave(index);
  data_bytes_ -= data(index).value_or(ByteView()).size();
  Node& node = at(index);
  NodeExtra& above = mutable_extra(node.parent);
  (node.previous == kNoNode ? above.first_child : at(node.previous).next) = node.next;
  if (node.next != kNoNode) {
    at(node.next).previous = node.previous;
  }
  --above.child_count;
  node.acl = kRemoved;
  --size_;
}

void NodeTable::free(NodeIndex index) {
  Node& node = at(index);
  if (node.extra != 0) {
    extras_[node.extra].next_owned = std::exchange(free_extra_, node.extra);
    --used_extras_;
  }
  texts_.deallocate(node.text);
  node = Node();
  node.next = std::exchange(free_node_, index);
}

}  // namespace quorate::zookeeper::tree
