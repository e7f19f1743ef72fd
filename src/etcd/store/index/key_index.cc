#include "etcd/store/index/key_index.h"

#include <bit>
#include <utility>

#include "base/assert.h"
#include "etcd/store/index/key_index_nodes.h"

namespace quorate::etcd::store {

/// Prefetches the whole node, so that the binary search does not stall on one cache line after another. This includes
/// the pointer array after `words`, because the search ends by reading one of those pointers.
void KeyIndex::fetch_words(const Node* node) {
  const auto* bytes = reinterpret_cast<const char*>(node);
  for (std::size_t line = 0; line < sizeof(Leaf); line += 64) {
    __builtin_prefetch(bytes + line);
  }
}

KeyIndex::Cursor::Cursor(Leaf* leaf, unsigned position) : leaf_(leaf), position_(position) {
  if (leaf_ != nullptr && position_ >= leaf_->size) {
    leaf_ = leaf_->next;  // leaves are never empty
    position_ = 0;
  }
}

KeyEntry& KeyIndex::Cursor::entry() const { return *leaf_->entries[position_]; }

/// Advances the cursor. Entries are scattered in memory, so it prefetches the one a few positions ahead.
void KeyIndex::Cursor::next() {
  constexpr unsigned kAhead = 8;
  const unsigned ahead = position_ + kAhead;
  const Leaf* leaf = ahead < leaf_->size ? leaf_ : leaf_->next;
  const unsigned at = ahead < leaf_->size ? ahead : ahead - leaf_->size;
  if (leaf != nullptr && at < leaf->size) {
    __builtin_prefetch(leaf->entries[at]);
    __builtin_prefetch(leaf->entries[at] + 1);  // the key's bytes follow the entry
  }
  *this = Cursor(leaf_, position_ + 1);
}

void KeyIndex::skip_dead(Cursor& at) const {
  constexpr int kNearLeaves = 4;
  for (int i = 0; at.valid(); ++i) {
    if (const std::uint64_t rest = at.leaf_->live & ~bits_below(at.position_); rest != 0) {
      at.position_ = static_cast<unsigned>(std::countr_zero(rest));
      return;
    }
    at = i < kNearLeaves ? Cursor(at.leaf_->next, 0) : select_live(rank(at.entry().key()));
  }
}

void KeyIndex::swap(KeyIndex& other) noexcept {
  std::swap(root_, other.root_);
  std::swap(height_, other.height_);
  std::swap(size_, other.size_);
  std::swap(entry_bytes_, other.entry_bytes_);
  std::swap(leaves_, other.leaves_);
  std::swap(live_count_, other.live_count_);
}

// ---- search ---------------------------------------------------------------------------------------------------

KeyIndex::~KeyIndex() {
  if (root_ != nullptr) {
    destroy_below(root_, 0);
  }
}

void KeyIndex::destroy_below(Node* node, unsigned depth) {
  if (depth == height_) {
    auto* leaf = static_cast<Leaf*>(node);
    for (unsigned i = 0; i < leaf->size; ++i) {
      KeyEntry::destroy(leaf->entries[i]);
    }
    delete leaf;
    return;
  }
  auto* inner = static_cast<Inner*>(node);
  for (unsigned i = 0; i < inner->size; ++i) {
    destroy_below(inner->children[i], depth + 1);
  }
  delete inner;
}

KeyIndex::Leaf* KeyIndex::descend(ByteView key) const {
  Node* node = root_;
  for (unsigned level = 0; level < height_; ++level) {
    const auto* inner = static_cast<Inner*>(node);
    node = inner->children[inner->child_of(key)];
    fetch_words(node);
  }
  return static_cast<Leaf*>(node);
}

KeyIndex::Leaf* KeyIndex::descend(ByteView key, Path& path) const {
  Node* node = root_;
  for (unsigned level = 0; level < height_; ++level) {
    auto* inner = static_cast<Inner*>(node);
    path.steps[level] = {inner, inner->child_of(key)};
    node = inner->children[path.steps[level].child];
    fetch_words(node);
  }
  return static_cast<Leaf*>(node);
}

KeyEntry* KeyIndex::find(ByteView key) const {
  if (root_ == nullptr) {
    return nullptr;
  }
  const Leaf* leaf = descend(key);
  const unsigned at = leaf->lower_bound(key);
  return leaf->has(at, key) ? leaf->entries[at] : nullptr;
}

KeyIndex::Cursor KeyIndex::lower_bound(ByteView key) const {
  if (root_ == nullptr) {
    return {nullptr, 0};
  }
  Leaf* leaf = descend(key);
  return {leaf, leaf->lower_bound(key)};
}

/// Looks for the first leaf whose `bound` is at least `revision`.
struct KeyIndex::LeafSearch {
  std::int64_t Node::* bound = nullptr;
  std::int64_t revision = 0;

  /// Searches from the leaf of `key` on. Returns null if there is none.
  [[nodiscard]] Leaf* find(Node& node, unsigned height, ByteView key) const {
    if (node.*bound < revision) {
      return nullptr;
    }
    if (height == 0) {
      return static_cast<Leaf*>(&node);
    }
    const auto& inner = static_cast<const Inner&>(node);
    for (unsigned i = inner.child_of(key); i < inner.size; ++i) {
      if (Leaf* const leaf = find(*inner.children[i], height - 1, key)) {
        return leaf;
      }
    }
    return nullptr;
  }

  void skip(const KeyIndex& index, Cursor& at) const {
    if (at.valid() && at.leaf_->*bound < revision) {
      at = Cursor(find(*index.root_, index.height_, at.entry().key()), 0);
    }
  }
};

void KeyIndex::skip_unchanged(Cursor& at, std::int64_t revision) const {
  LeafSearch{&Node::newest, revision}.skip(*this, at);
}

void KeyIndex::skip_unreplaced(Cursor& at, std::int64_t revision) const {
  LeafSearch{&Node::replaced, revision}.skip(*this, at);
}

std::uint64_t KeyIndex::rank(ByteView key) const {
  if (root_ == nullptr) {
    return 0;
  }
  std::uint64_t before = 0;
  Path path;
  const Leaf* leaf = descend(key, path);
  for (unsigned level = 0; level < height_; ++level) {
    for (unsigned i = 0; i < path.steps[level].child; ++i) {
      before += path.steps[level].node->live[i];
    }
  }
  return before + static_cast<unsigned>(std::popcount(leaf->live & bits_below(leaf->lower_bound(key))));
}

KeyIndex::Cursor KeyIndex::select_live(std::uint64_t rank) const {
  if (rank >= live_count_) {
    return {nullptr, 0};
  }
  Node* node = root_;
  for (unsigned level = 0; level < height_; ++level) {
    const auto* inner = static_cast<Inner*>(node);
    unsigned child = 0;
    while (rank >= inner->live[child]) {
      rank -= inner->live[child++];
    }
    node = inner->children[child];
  }
  auto* leaf = static_cast<Leaf*>(node);
  std::uint64_t bits = leaf->live;
  for (; rank > 0; --rank) {
    bits &= bits - 1;
  }
  return {leaf, static_cast<unsigned>(std::countr_zero(bits))};
}

std::uint64_t KeyIndex::check() const {
  if (root_ == nullptr) {
    QUORATE_ASSERT(size_ == 0 && live_count_ == 0 && height_ == 0, "an empty tree counts nothing", size_);
    return 0;
  }
  const std::uint64_t live = check_node(*root_, {}, nullptr, 0);
  QUORATE_ASSERT(live == live_count_, "counts add up", live, live_count_);
  std::uint64_t seen = 0;
  std::uint64_t leaves = 0;
  const KeyEntry* last = nullptr;
  for (Cursor at = first(); at.valid(); at.next(), ++seen) {
    QUORATE_ASSERT(last == nullptr || last->key() < at.entry().key(), "keys rise", seen);
    last = &at.entry();
    leaves += at.position_ == 0 ? 1 : 0;
  }
  QUORATE_ASSERT(seen == size_, "the leaves' list holds every key", seen, size_);
  return leaves;
}

std::uint64_t KeyIndex::check_node(const Node& node, ByteView low, const std::string* high, unsigned depth) const {
  QUORATE_ASSERT(node.size > 0 && node.size <= kCapacity, "nodes are neither empty nor over-full", node.size, depth);
  if (depth == height_) {
    const auto& leaf = static_cast<const Leaf&>(node);
    QUORATE_ASSERT((leaf.live & ~bits_below(leaf.size)) == 0, "only existing keys have live bits", leaf.size);
    for (unsigned i = 0; i < leaf.size; ++i) {
      const ByteView key = leaf.entries[i]->key();
      QUORATE_ASSERT(key >= low && (high == nullptr || key < ByteView(*high)), "a leaf holds its parent's interval", i);
      QUORATE_ASSERT(leaf.words[i] == word_of(key, leaf.skip), "words are the keys'", i, leaf.skip);
      QUORATE_ASSERT(leaf.entries[i]->latest().main <= leaf.newest, "a leaf knows its newest version", i);
      QUORATE_ASSERT(leaf.entries[i]->version_count() < 2 || leaf.entries[i]->latest().main <= leaf.replaced,
                     "a leaf knows when a key was replaced", i);
    }
    return leaf.live_count();
  }
  const auto& inner = static_cast<const Inner&>(node);
  for (unsigned i = 0; i < inner.size; ++i) {
    const ByteView from = i == 0 ? low : ByteView(inner.separators[i]);
    const std::string* to = i + 1 < inner.size ? &inner.separators[i + 1] : high;
    const std::uint64_t live = check_node(*inner.children[i], from, to, depth + 1);
    QUORATE_ASSERT(live == inner.live[i], "inner nodes count their children", live, inner.live[i], depth);
    QUORATE_ASSERT(inner.children[i]->newest <= inner.newest && inner.children[i]->replaced <= inner.replaced,
                   "an inner node knows the revisions of its children", i, depth);
  }
  return inner.live_sum();
}

}  // namespace quorate::etcd::store
