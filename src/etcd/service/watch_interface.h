#pragma once
// Watches of one group on one node.
//
// A synced watcher gets each new revision as it is applied, through an index of the watched keys. An unsynced watcher
// reads the store's history in bounded slices, outside the apply path.
//
// Invariants:
//   1. A watcher gets every matching event with mod_revision >= its start revision exactly once and in order. All
//      events of a revision are delivered together: in one call, or in parts with no other events of the sink between.
//   2. A progress notification for revision R is sent only after all events <= R were delivered.
//   3. A full sink (can_take() is false) is skipped and catches up later. Its memory is bounded.
//   4. A watcher gets no event that was applied after its client lost permission to read its keys.
// Owned by the group's KvService, on the loop.

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "codec/varint.h"
#include "etcd/service/client.h"
#include "etcd/store/store.h"

namespace quorate::etcd {

using WatcherId = std::uint64_t;  ///< unique in the hub; 0 means no watcher

/// One event, with its previous version if the watcher requested it. `encoded` is the mvccpb.Event, and is shared by
/// all watchers with the same prev_kv setting.
struct WatchEvent {
  const store::Event* event = nullptr;
  Buffer encoded;
};

/// The bytes that a nested message of this size takes in its parent, such as an event in a WatchResponse.
[[nodiscard]] inline std::size_t field_size_of(std::size_t size) { return 1 + codec::varint_size(size) + size; }

/// Some events of a revision that is too large to be in memory at once.
struct RevisionPart {
  std::span<const WatchEvent> events;
  std::uint64_t revision_bytes = 0;  ///< the sum of field_size_of() over the events of all parts
  bool is_first = false;
  bool is_last = false;
};

/// The stream of one client. It receives the events of its watchers. Called on the loop.
class WatchSink {
 public:
  virtual ~WatchSink() = default;
  /// False if the client does not read fast enough. Its watchers become unsynced and catch up from the history later.
  [[nodiscard]] virtual bool can_take() const = 0;
  /// True if the client has read nearly everything. It then gets small events even while client memory is short.
  [[nodiscard]] virtual bool is_drained() const { return true; }
  /// Delivers whole revisions to one watcher, in ascending order. `header_revision` has the same meaning as in etcd.
  virtual void on_events(WatcherId watcher, std::int64_t header_revision, std::span<const WatchEvent> events) = 0;
  /// Delivers a large revision. From the first part to the last, compaction cannot remove it. The watcher may still be
  /// removed in between, if a snapshot replaces the store or the client loses its permission.
  virtual void on_part(WatcherId watcher, std::int64_t header_revision, const RevisionPart& part) {
    on_events(watcher, header_revision, part.events);
  }
  /// The watcher's next revision was compacted; the watcher is removed.
  virtual void on_compacted(WatcherId watcher, std::int64_t compact_revision) = 0;
  /// The client lost permission to read the keys; the watcher is removed.
  virtual void on_refused(WatcherId /*watcher*/, auth::AuthError /*auth_error*/) {}
  /// Reports that all of the watcher's events up to and including `revision` were delivered (progress_notify).
  virtual void on_progress(WatcherId watcher, std::int64_t revision) = 0;
};

struct WatchSpec {
  Buffer key;
  /// As in the request: empty for one key, "\0" for all keys from `key` on, otherwise the exclusive end.
  Buffer range_end;
  std::int64_t start_revision = 0;  ///< 0 means the next revision
  bool prev_kv = false;
  bool no_put = false;
  bool no_delete = false;
  bool progress_notify = false;
  /// The client whose permissions apply. The watcher keeps running as this user even after the client's token expires.
  Client client{Instant::max()};
};

class WatchHub {
 public:
  virtual ~WatchHub() = default;
  /// Checks whether the client of `spec` currently has permission to watch its keys.
  [[nodiscard]] virtual auth::AuthError check(const WatchSpec& spec) const = 0;
  /// Creates a watcher. Requires that KvService::catch_up_state() is ok, that check() has passed, and that the frontend
  /// has validated `spec`. Events are never delivered inside the call.
  virtual WatcherId create(const WatchSpec& spec, WatchSink& sink) = 0;
  virtual void cancel(WatcherId watcher) = 0;
  /// True if all `watchers` have received everything up to the current revision. `revision` is then set to that
  /// revision.
  [[nodiscard]] virtual bool all_synced(std::span<const WatcherId> watchers, std::int64_t& revision) const = 0;
  /// Called by a sink that was full, once it can take events again.
  virtual void on_sink_ready(WatchSink& sink) = 0;
  [[nodiscard]] virtual std::size_t watcher_count() const = 0;
  [[nodiscard]] virtual std::size_t slow_watcher_count() const = 0;
};

}  // namespace quorate::etcd
