#pragma once
// Finds the watchers of a key. Watchers of single keys are in an ordered map. Watchers of ranges are in a treap,
// ordered by their bounds, in which each node tracks the greatest range end in its subtree.
//
// Invariants:
//   1. A lookup costs O(log n) plus the number of results.
//   2. The results come in the same order in every run: first watchers of the exact key, then ranges by their bounds;
//      each by ascending id.
//   3. The cost does not depend on a hash of bytes that a client chooses.
// Owned by the watchers of a group, on the loop.

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "etcd/service/watch_interface.h"

namespace quorate::etcd {

class WatcherIndex {
 public:
  /// `salt` makes the tree's shape unpredictable for clients that choose the keys.
  explicit WatcherIndex(std::uint64_t salt);
  ~WatcherIndex();
  WatcherIndex(const WatcherIndex&) = delete;
  WatcherIndex& operator=(const WatcherIndex&) = delete;

  /// Adds a watcher. `end` has the meaning of range_end: empty for one key, "\0" for all keys from `key` on.
  void add(ByteView key, ByteView end, WatcherId watcher);
  /// Removes a watcher. `key` and `end` must be the same as in add().
  void remove(ByteView key, ByteView end, WatcherId watcher);

  /// Appends the watchers of `key`.
  void find(ByteView key, std::vector<WatcherId>& out) const;

  [[nodiscard]] bool empty() const { return size_ == 0; }

 private:
  struct Range;
  using Link = std::unique_ptr<Range>;

  static void update(Range& range);
  static void insert(Link& link, Link made);
  static void erase(Link& link, const Range& gone);
  static void split(Link whole, const Range& at, Link& left, Link& right);
  static Link merge(Link left, Link right);
  static void find_in(const Range* range, ByteView key, std::vector<WatcherId>& out);
  [[nodiscard]] Range* locate(const Range& like) const;

  std::map<std::string, std::vector<WatcherId>, std::less<>> keys_;
  Link root_;
  std::uint64_t salt_;
  std::uint64_t ranges_made_ = 0;
  std::size_t size_ = 0;
};

}  // namespace quorate::etcd
