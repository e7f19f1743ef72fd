#pragma once
// All keys in byte order, in memory: a B+tree whose inner nodes count the live keys below them.
//
// Invariants:
//   1. Point operations, counting a range and finding the n-th live key are O(log n).
//   2. A leaf has one bit for each key that is live at the current revision. Inner nodes have the sums.
//   3. Iteration is in byte order and deterministic.
//   4. Entries do not move. A cursor is valid until the next insert() or remove().
//   5. No key below a node has a version that is newer than the node's `newest`. None was overwritten or deleted
//      after its `replaced`.
// For each of its keys, a node also stores the eight bytes that follow the node's common key prefix. So a search
// dereferences an entry only if those eight bytes match the search key. Owned by the store, on the loop.

#include <array>
#include <cstdint>
#include <string>

#include "base/bytes.h"
#include "etcd/store/index/key_entry.h"
#include "etcd/store/index/key_range.h"

namespace quorate::etcd::store {

class KeyIndex {
 private:
  struct Node;
  struct Leaf;
  struct Inner;

 public:
  /// Points to a key of the index, or past the last one.
  class Cursor {
   public:
    [[nodiscard]] bool valid() const { return leaf_ != nullptr; }
    [[nodiscard]] KeyEntry& entry() const;
    void next();

   private:
    friend class KeyIndex;
    Cursor(Leaf* leaf, unsigned position);
    Leaf* leaf_ = nullptr;
    unsigned position_ = 0;
  };

  KeyIndex() = default;
  ~KeyIndex();
  KeyIndex(const KeyIndex&) = delete;
  KeyIndex& operator=(const KeyIndex&) = delete;
  /// Swaps the contents of two indexes. Pointers to entries stay valid.
  void swap(KeyIndex& other) noexcept;

  [[nodiscard]] KeyEntry* find(ByteView key) const;
  /// Returns the key's entry, creating one without versions if necessary, and marks it live.
  /// `revision`: of the version that the caller adds.
  [[nodiscard]] KeyEntry& insert_live(ByteView key, std::int64_t revision = 0);
  /// Removes the key from the index, and destroys its entry.
  void remove(ByteView key);
  /// Sets whether the key counts as live. It must be in the index. `revision`: as for insert_live().
  void set_live(ByteView key, bool live, std::int64_t revision = 0);

  /// The first key >= `key`.
  [[nodiscard]] Cursor lower_bound(ByteView key) const;
  [[nodiscard]] Cursor first() const { return lower_bound({}); }
  /// Moves `at` to the next live key, unless its key is live. O(log n), however many deleted keys lie between.
  void skip_dead(Cursor& at) const;
  /// The live key with exactly `rank` live keys before it. The cursor is invalid if there is none.
  [[nodiscard]] Cursor select_live(std::uint64_t rank) const;
  /// Moves `at` past the leaves in which no key has a version at or after `revision`. O(log n).
  void skip_unchanged(Cursor& at, std::int64_t revision) const;
  /// Moves `at` past the leaves in which no key was overwritten or deleted at or after `revision`. O(log n).
  void skip_unreplaced(Cursor& at, std::int64_t revision) const;
  /// The number of live keys < `key`.
  [[nodiscard]] std::uint64_t rank(ByteView key) const;
  [[nodiscard]] std::uint64_t live_count() const { return live_count_; }
  /// The number of keys with any version left, live or not.
  [[nodiscard]] std::uint64_t size() const { return size_; }
  /// The memory of the tree and its entries, without KeyEntry::history_bytes().
  [[nodiscard]] std::uint64_t memory_bytes() const;

  /// Walks the whole tree and asserts its invariants; for tests. Returns the number of leaves.
  std::uint64_t check() const;

 private:
  struct Step {
    Inner* node = nullptr;
    unsigned child = 0;
  };
  static constexpr unsigned kMaxHeight = 16;
  struct Path {
    std::array<Step, kMaxHeight> steps;
  };

  struct LeafSearch;

  static void fetch_words(const Node* node);
  [[nodiscard]] Leaf* descend(ByteView key) const;
  [[nodiscard]] Leaf* descend(ByteView key, Path& path) const;
  void note_change(Leaf& leaf, const Path& path, std::int64_t revision, bool replaces) const;
  void split_leaf(Leaf& leaf, unsigned position, ByteView key, const Path& path);
  void insert_child(const Path& path, unsigned level, Node* right, std::string separator, std::uint64_t right_live);
  void shrink_leaf(Leaf& leaf, const Path& path);
  void remove_child(const Path& path, unsigned level, unsigned child);
  void shrink_inner(Inner& inner, const Path& path, unsigned level);
  void drop_idle_root();
  std::uint64_t check_node(const Node& node, ByteView low, const std::string* high, unsigned depth) const;
  void destroy_below(Node* node, unsigned depth);

  Node* root_ = nullptr;
  unsigned height_ = 0;  ///< levels of inner nodes above the leaves
  std::uint64_t size_ = 0;
  std::uint64_t entry_bytes_ = 0;
  std::uint64_t leaves_ = 0;
  std::uint64_t live_count_ = 0;
};

}  // namespace quorate::etcd::store
