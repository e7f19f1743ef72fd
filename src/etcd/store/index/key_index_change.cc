// Inserts and removes keys. Full nodes are split, and sparse ones are merged.

#include <algorithm>
#include <string>

#include "base/assert.h"
#include "etcd/store/index/allocated_bytes.h"
#include "etcd/store/index/key_index.h"
#include "etcd/store/index/key_index_nodes.h"

namespace quorate::etcd::store {
namespace {

constexpr unsigned kSparse = 16;  ///< a node with fewer entries tries to merge with a neighbour
constexpr unsigned kMerged = 48;  ///< maximum size of a merged node

}  // namespace

std::uint64_t KeyIndex::memory_bytes() const {
  if (size_ == 0) {
    return 0;
  }
  // Each leaf has a place in an inner node that is at least half full, and a separator that is at most a key.
  constexpr std::uint64_t kLeafBytes = allocated_bytes(sizeof(Leaf)) + 2 * allocated_bytes(sizeof(Inner)) / kCapacity;
  return entry_bytes_ + leaves_ * (kLeafBytes + entry_bytes_ / size_ - sizeof(KeyEntry));
}

void KeyIndex::note_change(Leaf& leaf, const Path& path, std::int64_t revision, bool replaces) const {
  const auto note = [&](Node& node) {
    node.newest = std::max(node.newest, revision);
    node.replaced = std::max(node.replaced, replaces ? revision : 0);
  };
  note(leaf);
  for (unsigned level = 0; level < height_; ++level) {
    note(*path.steps[level].node);
  }
}

KeyEntry& KeyIndex::insert_live(ByteView key, std::int64_t revision) {
  if (root_ == nullptr) {
    root_ = new Leaf;
    ++leaves_;
  }
  Path path;
  // Fast path: a key greater than all others needs no search. Loading a saved index inserts millions of such keys.
  Node* last = root_;
  for (unsigned level = 0; level < height_; ++level) {
    auto* inner = static_cast<Inner*>(last);
    path.steps[level] = {inner, inner->size - 1};
    last = inner->children[inner->size - 1];
  }
  auto* leaf = static_cast<Leaf*>(last);
  unsigned at = leaf->size;
  if (at == 0 || key <= leaf->entries[at - 1]->key()) {
    leaf = descend(key, path);
    at = leaf->lower_bound(key);
  }
  const bool is_new = !leaf->has(at, key);
  if (is_new) {
    if (leaf->size == kCapacity) {
      split_leaf(*leaf, at, key, path);
      return insert_live(key, revision);
    }
    leaf->insert(at, KeyEntry::make(key));
    ++size_;
    entry_bytes_ += allocated_bytes(sizeof(KeyEntry) + key.size());
  }
  note_change(*leaf, path, revision, /*replaces=*/!is_new);
  const std::uint64_t bit = std::uint64_t{1} << at;
  if ((leaf->live & bit) == 0) {
    leaf->live |= bit;
    ++live_count_;
    for (unsigned level = 0; level < height_; ++level) {
      ++path.steps[level].node->live[path.steps[level].child];
    }
  }
  return *leaf->entries[at];
}

void KeyIndex::set_live(ByteView key, bool live, std::int64_t revision) {
  Path path;
  Leaf* leaf = descend(key, path);
  const unsigned at = leaf->lower_bound(key);
  QUORATE_ASSERT(leaf->has(at, key), "the key is in the index", key);
  note_change(*leaf, path, revision, /*replaces=*/true);
  const std::uint64_t bit = std::uint64_t{1} << at;
  if (((leaf->live & bit) != 0) == live) {
    return;
  }
  leaf->live ^= bit;
  const std::uint64_t step = live ? 1 : ~std::uint64_t{0};
  live_count_ += step;
  for (unsigned level = 0; level < height_; ++level) {
    path.steps[level].node->live[path.steps[level].child] += step;
  }
}

/// Splits a full leaf in half. An append to the last leaf starts an empty new leaf instead, so that leaves stay full
/// when keys are inserted in ascending order.
void KeyIndex::split_leaf(Leaf& leaf, unsigned position, ByteView key, const Path& path) {
  auto* right = new Leaf;
  ++leaves_;
  const bool append = leaf.next == nullptr && position == kCapacity;
  const unsigned middle = append ? kCapacity : kCapacity / 2;
  std::copy(leaf.entries.begin() + middle, leaf.entries.end(), right->entries.begin());
  right->size = kCapacity - middle;
  if (!append) {
    right->inherit(leaf);
  }
  right->live = leaf.live & ~bits_below(middle);
  right->live = append ? 0 : right->live >> middle;
  leaf.live &= bits_below(middle);
  leaf.size = middle;
  const ByteView first = append ? key : right->entries[0]->key();
  const std::size_t shared = common_prefix(leaf.entries[middle - 1]->key(), first);
  std::string separator(first.substr(0, shared + 1));
  if (append) {
    // The new leaf must not stay empty. The caller inserts `key` next, so the separator must route it to this leaf.
    QUORATE_ASSERT(separator <= key, "the new leaf is the key's", position);
  }
  right->next = leaf.next;
  right->previous = &leaf;
  if (leaf.next != nullptr) {
    leaf.next->previous = right;
  }
  leaf.next = right;
  leaf.rebuild();
  right->rebuild();
  insert_child(path, height_, right, std::move(separator), right->live_count());
}

void KeyIndex::insert_child(const Path& path, unsigned level, Node* right, std::string separator,
                            std::uint64_t right_live) {
  if (level == 0) {
    auto* root = new Inner;
    root->insert(0, root_, {}, live_count_ - right_live);
    root->insert(1, right, std::move(separator), right_live);
    root_ = root;
    ++height_;
    QUORATE_ASSERT(height_ < kMaxHeight, "the tree stays low", height_);
    return;
  }
  Inner* parent = path.steps[level - 1].node;
  unsigned at = path.steps[level - 1].child + 1;
  if (parent->size == kCapacity) {
    auto* half = new Inner;
    const unsigned middle = kCapacity / 2;
    std::string promoted = std::move(parent->separators[middle]);
    half->append(*parent, middle, {});
    insert_child(path, level - 1, half, std::move(promoted), half->live_sum());
    if (at > middle) {
      parent = half;
      at -= middle;
    }
  }
  parent->live[at - 1] -= right_live;
  parent->insert(at, right, std::move(separator), right_live);
}

void KeyIndex::remove(ByteView key) {
  Path path;
  set_live(key, false);
  Leaf* leaf = descend(key, path);
  const unsigned at = leaf->lower_bound(key);
  KeyEntry* entry = leaf->entries[at];
  leaf->erase(at);
  --size_;
  entry_bytes_ -= allocated_bytes(sizeof(KeyEntry) + key.size());
  if (leaf->size < kSparse) {
    shrink_leaf(*leaf, path);
  }
  KeyEntry::destroy(entry);  // destroy the entry last, because `key` may point into it
}

/// Unlinks an empty leaf, or merges a sparse one with a neighbour of the same parent.
void KeyIndex::shrink_leaf(Leaf& leaf, const Path& path) {
  if (height_ == 0) {
    if (leaf.size == 0) {
      delete &leaf;
      --leaves_;
      root_ = nullptr;
    }
    return;
  }
  const auto [parent, child] = path.steps[height_ - 1];
  unsigned right_child = child;
  if (leaf.size > 0) {
    const auto size_of = [p = parent](unsigned i) { return p->children[i]->size; };
    if (child + 1 < parent->size && leaf.size + size_of(child + 1) <= kMerged) {
      right_child = child + 1;
    } else if (child == 0 || leaf.size + size_of(child - 1) > kMerged) {
      return;
    }
    auto* left = static_cast<Leaf*>(parent->children[right_child - 1]);
    auto* right = static_cast<Leaf*>(parent->children[right_child]);
    std::copy_n(right->entries.begin(), right->size, left->entries.begin() + left->size);
    left->live |= right->live << left->size;
    left->size += right->size;
    left->inherit(*right);
    left->rebuild();
    parent->live[right_child - 1] += parent->live[right_child];
  }
  auto* gone = static_cast<Leaf*>(parent->children[right_child]);
  if (gone->previous != nullptr) {
    gone->previous->next = gone->next;
  }
  if (gone->next != nullptr) {
    gone->next->previous = gone->previous;
  }
  delete gone;
  --leaves_;
  remove_child(path, height_, right_child);
  drop_idle_root();
}

void KeyIndex::remove_child(const Path& path, unsigned level, unsigned child) {
  Inner& inner = *path.steps[level - 1].node;
  inner.erase(child);
  if (inner.size < kSparse && level > 1) {
    shrink_inner(inner, path, level - 1);
  }
}

/// Removes an empty inner node, or merges a sparse one with a sibling. Its parent is `path.steps[level - 1]`.
void KeyIndex::shrink_inner(Inner& inner, const Path& path, unsigned level) {
  const auto [parent, child] = path.steps[level - 1];
  unsigned right_child = child;
  if (inner.size > 0) {
    const auto size_of = [p = parent](unsigned i) { return p->children[i]->size; };
    if (child + 1 < parent->size && inner.size + size_of(child + 1) <= kMerged) {
      right_child = child + 1;
    } else if (child == 0 || inner.size + size_of(child - 1) > kMerged) {
      return;
    }
    auto* left = static_cast<Inner*>(parent->children[right_child - 1]);
    auto* right = static_cast<Inner*>(parent->children[right_child]);
    left->append(*right, 0, parent->separators[right_child]);
    parent->live[right_child - 1] += parent->live[right_child];
  }
  delete static_cast<Inner*>(parent->children[right_child]);
  remove_child(path, level, right_child);
}

void KeyIndex::drop_idle_root() {
  while (height_ > 0 && root_->size <= 1) {
    auto* old = static_cast<Inner*>(root_);
    root_ = old->size == 0 ? nullptr : old->children[0];
    delete old;
    --height_;
    if (root_ == nullptr) {
      height_ = 0;
      return;
    }
  }
}

}  // namespace quorate::etcd::store
