#pragma once
// Value types that describe sessions, watches and the tree, for ZooKeeper's four-letter words and the web UI.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/histogram.h"
#include "zookeeper/tree/protocol.h"
#include "zookeeper/tree/stat.h"

namespace quorate::zookeeper {

/// Message sizes, in bytes; -1: none yet.
struct SizeRange {
  std::int64_t last = -1;
  std::int64_t min = -1;
  std::int64_t max = -1;

  void count(std::size_t bytes) {
    last = static_cast<std::int64_t>(bytes);
    min = min < 0 ? last : std::min(min, last);
    max = std::max(max, last);
  }
};

/// The latest state that is durable in the storage engine. It is the equivalent of ZooKeeper's latest snapshot.
struct SavedState {
  std::int64_t zxid = -1;    ///< -1: no state was saved since startup
  std::int64_t unix_s = -1;  ///< when it became durable
};

/// Histograms of the number of watchers that an event triggered, by event type. Events without watchers are not
/// counted.
struct WatcherCounts {
  Histogram created{kCountBounds};
  Histogram deleted{kCountBounds};
  Histogram data_changed{kCountBounds};
  Histogram children_changed{kCountBounds};

  [[nodiscard]] Histogram& of(tree::EventType type) {
    switch (type) {
      case tree::EventType::created: return created;
      case tree::EventType::deleted: return deleted;
      case tree::EventType::data_changed: return data_changed;
      case tree::EventType::children_changed: break;
    }
    return children_changed;
  }
};

/// What `wchs` shows. As in ZooKeeper, watches that are only for children are left out.
struct DataWatchCounts {
  std::size_t connections = 0;
  std::size_t paths = 0;
  std::size_t watches = 0;  ///< (connection, path) pairs
  friend bool operator==(const DataWatchCounts&, const DataWatchCounts&) = default;
};

struct ZnodeSessionReport {
  std::int64_t id = 0;
  std::int32_t timeout_ms = 0;
  std::optional<std::chrono::milliseconds> remaining;  ///< time until the session expires; set only on the leader
};

/// A watch, or an ephemeral node.
struct ZnodePathReport {
  std::int64_t session = 0;
  std::string path;
};

/// The position at which an incremental listing of watches or ephemeral nodes continues. Only the service changes it.
struct ZnodeListCursor {
  std::size_t next = 0;
  std::size_t table_size = 0;
};

/// One slice of an incremental listing: a few thousand entries. They are unordered, but grouped by path, and a path
/// appears in only one slice.
struct ZnodeListSlice {
  std::vector<ZnodePathReport> entries{};
  /// True for the first slice. The listing restarts if the underlying table grows, so this may become true again; the
  /// caller must then discard the earlier slices.
  bool is_first = true;
  bool is_last = true;
};

/// A node of the tree, as an unauthenticated client sees it.
struct ZnodeNodeReport {
  tree::ErrorCode error = tree::ErrorCode::ok;  ///< with an error, all other fields are empty
  tree::Stat stat;
  std::string data;
  std::vector<std::string> children;  ///< one page of names, sorted
};

}  // namespace quorate::zookeeper
