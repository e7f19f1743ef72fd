#pragma once
// The watches of all connections of this node, by path.
//
// Standard watches fire only once. A watch belongs to a connection, not to a session: a client that
// reconnects sends its watches again (setWatches).
//
// Invariants:
//   1. A connection gets at most one event of each type per path and change, however many of its watches match.
//   2. Events of one change follow ZooKeeper's order: the node itself, then its parent.
// Owned by the service, on the loop.

#include <cstdint>
#include <string>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/keyed_hash.h"
#include "zookeeper/service/znode_report.h"
#include "zookeeper/tree/acl.h"
#include "zookeeper/tree/tree.h"

namespace quorate::zookeeper {

enum class WatchKind : std::uint8_t {
  data = 1,        ///< standard: set by exists and getData
  children = 2,    ///< standard: set by getChildren
  persistent = 4,  ///< persistent: fires for data and child changes
  recursive = 8,   ///< persistent, for the whole subtree; never reports children_changed
};
/// A bit mask of WatchKind values.
using WatchKinds = std::uint8_t;
[[nodiscard]] constexpr WatchKinds operator|(WatchKind a, WatchKind b) {
  return static_cast<WatchKinds>(std::to_underlying(a) | std::to_underlying(b));
}
/// True if a change of the data fires one of `kinds`.
[[nodiscard]] constexpr bool watches_data(WatchKinds kinds) {
  return kinds != 0 && kinds != std::to_underlying(WatchKind::children);
}

class WatchTable {
 public:
  /// Identifies a connection by its number in the ConnectionTable.
  using Watcher = std::uint64_t;
  struct Event {
    Watcher watcher = 0;
    tree::EventType type{};
    ByteView path;        ///< points into the tree::Change that fired the event
    tree::AclId acl = 0;  ///< the node's ACL; the event is withheld from clients without read permission
  };

  explicit WatchTable(HashKey hash_key) : paths_(0, KeyedHash{hash_key}) {}

  void add(Watcher watcher, ByteView path, WatchKind kind);
  /// Removes the watcher's watches of the given `kinds` at `path`. Returns the kinds that were actually removed.
  WatchKinds remove(Watcher watcher, ByteView path, WatchKinds kinds);
  /// Removes the watches of `watcher` from at most `max` paths. Returns true if it has no watches left.
  [[nodiscard]] bool remove_some(Watcher watcher, std::size_t max);
  [[nodiscard]] WatchKinds find(Watcher watcher, ByteView path) const;
  /// The memory of the watches of one connection. A path is stored once, and counts for its oldest connection.
  [[nodiscard]] std::size_t bytes_of(Watcher watcher) const;
  /// See ZnodeConnection::sample_watches(). The choice is not deterministic.
  [[nodiscard]] std::vector<std::pair<ByteView, std::size_t>> sample(Watcher watcher, std::size_t max) const;

  /// Appends the events of one change, and removes the standard watches that it triggers.
  void fire(const tree::Change& change, std::vector<Event>& events);

  /// The number of hash buckets, for iterating with for_each_in(). A path stays in its bucket until this number
  /// changes.
  [[nodiscard]] std::size_t buckets() const { return paths_.bucket_count(); }
  /// Calls `visit(watcher, path, kinds)` for each watch in the bucket.
  template <class Visit>
  void for_each_in(std::size_t bucket, const Visit& visit) const {
    for (auto path = paths_.begin(bucket); path != paths_.end(bucket); ++path) {
      for (const Watch& watch : path->second.list) {
        visit(watch.watcher, path->first, watch.kinds);
      }
    }
  }
  [[nodiscard]] std::size_t size() const { return size_; }  ///< the number of (connection, path) pairs
  [[nodiscard]] const DataWatchCounts& data_watches() const { return data_watches_; }

 private:
  struct Watch {
    Watcher watcher = 0;
    WatchKinds kinds = 0;
  };
  struct Watches {
    std::vector<Watch> list;  ///< sorted by watcher
    std::size_t data_watches = 0;
  };
  struct Own {
    std::unordered_set<const std::string*> paths;  ///< keys of paths_
    std::size_t path_bytes = 0;                    ///< the size of the paths that this watcher was the first to watch
    std::size_t data_watches = 0;
  };
  using Paths = std::unordered_map<std::string, Watches, KeyedHash, std::equal_to<>>;

  /// Changes `watch`, which is one of `watches`, and all counts that depend on its kinds.
  void set_kinds(Watches& watches, Watch& watch, WatchKinds kinds);
  /// Appends the watchers of `path` that have one of `kinds`, and removes the matching standard watches.
  void take(ByteView path, WatchKinds kinds, std::vector<Watcher>& watchers);
  /// Removes `path` from the watcher's set of watched paths. `path` must be the key in paths_ itself, not a copy.
  void forget(Watcher watcher, const std::string& path);
  /// Remove and add the charge of a path. Call them before and after its list of watchers changes.
  void uncharge(const Paths::value_type& path);
  void charge(const Paths::value_type& path);

  Paths paths_;
  std::unordered_map<Watcher, Own> by_watcher_;
  std::size_t size_ = 0;
  DataWatchCounts data_watches_;
  std::size_t recursive_ = 0;  ///< counts recursive watches; if 0, ancestors need no lookup
};

}  // namespace quorate::zookeeper
