#pragma once
// The watchers of one group. A synced watcher gets a loop iteration's events at the end of that iteration. An unsynced
// watcher reads the store's history, one slice at a time, between loop iterations.
//
//                     caught up                 sink full, large events, prev_kv on disk
//   unsynced ----------------------> synced -----------------------------------------> unsynced
//     | history compacted: removed
//
// Invariants: those of watch_interface.h, and:
//   1. A synced watcher has received every revision below its `next`, or will at the end of this loop iteration.
//   2. An unsynced watcher has received every revision below `next`, and none from `next` on. It becomes synced only in
//      a step in which no command is applied.
//   3. Sinks may create and cancel watchers while they receive events.
//   4. When a full sink has capacity again, the watcher that is furthest behind is served first, so the watchers of a
//      stream lag evenly. Every other time, however, priority goes to the watchers that were created with a past start
//      revision and are still catching up, round robin.
//   5. A watcher holds a slice only while it waits for the engine. All watchers together fetch about kFetchedSlices.
//   6. While client memory is short, no history is read, and synced watchers get only small events.
// Owned by the group's service, on the loop.

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "env/timer.h"
#include "etcd/service/kv_context.h"
#include "etcd/service/large_revision.h"
#include "etcd/service/shared_event.h"
#include "etcd/service/watch_interface.h"
#include "etcd/service/watcher_index.h"

namespace quorate::etcd {

class Watchers final : public WatchHub {
 public:
  explicit Watchers(KvContext& context);

  void attach() { applied_ = context_.store->revision(); }
  void shut_down();
  void on_applied(std::int64_t revision, std::span<const store::Event> events);
  /// Called with the first changes of a large revision; on_applied() gets the last changes. Watchers read such a
  /// revision from the history, so that its events are not all created and encoded in one step.
  void on_first_events(std::int64_t revision, std::span<const store::Event> events);
  /// A snapshot brought the store to `revision`. Watchers read the missing revisions from the history (W-05).
  void on_replaced(std::int64_t revision);
  /// Called when users or roles change. Removes the watchers whose clients lost permission to read their keys.
  void on_auth_changed();

  // WatchHub
  [[nodiscard]] auth::AuthError check(const WatchSpec& spec) const override;
  WatcherId create(const WatchSpec& spec, WatchSink& sink) override;
  void cancel(WatcherId watcher) override;
  [[nodiscard]] bool all_synced(std::span<const WatcherId> watchers, std::int64_t& revision) const override;
  void on_sink_ready(WatchSink& sink) override;
  [[nodiscard]] std::size_t watcher_count() const override { return count_; }
  [[nodiscard]] std::size_t slow_watcher_count() const override { return unsynced_count_; }

 private:
  static constexpr std::uint32_t kSlotBits = 28;
  static constexpr std::uint32_t kNone = 0xFFFF'FFFF;
  static constexpr std::size_t kSlicesPerIteration = 16;
  static constexpr std::size_t kFirstSlice = 64;  ///< initial events per slice; doubled while the events are small
  static constexpr std::size_t kLargestSlice = 1024;
  static constexpr std::size_t kMaxUnsyncedSiblings = 16;
  /// The changes that the unsynced watchers list ahead of their slices: all together, and each of them.
  static constexpr std::size_t kListedChanges = 1U << 19;
  static constexpr std::size_t kLongestList = 1U << 14;
  // In units of KvConfig::watch_slice_bytes:
  static constexpr std::size_t kLiveSlices = 4;  ///< the most that a synced watcher gets in one loop iteration
  static constexpr std::size_t kFetchedSlices = 4;

  /// Events from the history, shared by all watchers that read from the same revision.
  struct Slice {
    Buffer key;
    Buffer end;
    store::HistoryQuery query;  ///< points into `key` and `end`
    store::Revision next;       ///< with a sub-revision above 0, the events are only a part of that revision
    std::size_t bytes = 0;
    std::vector<SharedEvent> events;
    bool has_requested_previous = false;
  };

  struct Stream;

  enum class State : std::uint8_t {
    unsynced,  ///< reads the history when it is served from queue_
    fetching,  ///< unsynced, and waiting for records to be read from the storage engine
    synced,    ///< in index_
  };

  struct Watcher {
    [[nodiscard]] bool is_synced() const { return state == State::synced; }

    WatcherId id = 0;  ///< 0 if the slot is free
    State state = State::unsynced;
    bool is_queued = false;   ///< true if the watcher is in queue_
    bool had_events = false;  ///< events were sent since the last progress notification was due
    bool prev_kv = false;
    bool no_put = false;
    bool no_delete = false;
    bool progress_notify = false;
    auth::Caller::Kind caller = auth::Caller::Kind::anonymous;
    std::uint16_t slice_events = kFirstSlice;
    /// The number of unsynced watchers on the same stream, capped at kMaxUnsyncedSiblings. The byte limit for one
    /// slice of history is divided among them.
    std::uint8_t unsynced_siblings = 1;
    std::uint32_t first_hit = kNone;  ///< index in hits_ of the watcher's first event in this loop iteration
    std::uint32_t last_hit = kNone;
    std::uint32_t fetching_bytes = 0;  ///< this watcher's share of fetching_bytes_
    std::int64_t next = 0;
    std::int64_t created_at = 0;  ///< the store's revision when the watcher was created
    std::int64_t served_at = 0;   ///< the value of serving_order_ when the watcher was last served, or created
    WatchSink* sink = nullptr;
    Stream* stream = nullptr;
    Buffer key;
    Buffer end;
    Buffer user;
    std::shared_ptr<Slice> slice;  ///< events kept while their previous values (prev_kv) are being fetched
    std::shared_ptr<store::RangeChanges> changes;  ///< see store::HistoryPage
    std::unique_ptr<LargeRevision> large;          ///< set if revision `next` needs several slices
  };

  struct Hit {
    std::uint32_t event = 0;  ///< index in new_events_
    std::uint32_t next = kNone;
  };

  struct Stream {
    Stream(Watchers& owner, std::uint64_t the_number)
        : number(the_number),
          timer(owner.context_.loop, Callback<>::to<&Watchers::on_progress_timer>(&owner, the_number)) {}

    std::uint64_t number;
    std::set<WatcherId> watchers;
    env::Timer timer;
    Duration interval{};
    bool are_replays_first = false;
    WatcherId sending = 0;  ///< the watcher that has sent a part of a revision; the others wait for its last part
  };

  [[nodiscard]] Watcher* find(WatcherId id);
  [[nodiscard]] const Watcher* find(WatcherId id) const;
  [[nodiscard]] bool wants(const Watcher& watcher, const store::Event& event) const;
  [[nodiscard]] static bool may_send(const Watcher& watcher);

  // ---- synced watchers
  void hit(WatcherId id, const store::Event& event, bool& is_kept);
  void flush(std::uint64_t);
  /// False if the events from `hits[first]` on need too much memory now. The watcher then reads them in slices.
  [[nodiscard]] bool fit_at_once(const Watcher& watcher, std::uint32_t first, const std::vector<SharedEvent>& events,
                                 const std::vector<Hit>& hits) const;
  void flush_watcher(WatcherId id, std::vector<SharedEvent>& events, const std::vector<Hit>& hits);
  /// Sends the events in out_. If `header_revision` is 0, each response gets the revision of its last event.
  void send(Watcher& watcher, std::int64_t header_revision);
  void become_unsynced(Watcher& watcher, std::int64_t next);
  void resync_all();

  // ---- unsynced watchers
  void become_synced(Watcher& watcher);
  void queue(Watcher& watcher);
  void schedule_sync();
  void sync_watchers(std::uint64_t);
  /// Removes the watchers of full sinks from the queue, from position `from` on.
  void unqueue_blocked(std::size_t from);
  void serve_slice(Watcher& watcher);
  /// Returns false, and removes the watcher, if its next events were compacted.
  [[nodiscard]] bool check_readable(Watcher& watcher);
  void size_next_slice(Watcher& watcher, const Slice& last) const;
  [[nodiscard]] store::HistoryQuery query_of(const Watcher& watcher) const;
  [[nodiscard]] bool shares_last_slice(const Watcher& watcher) const;
  /// Returns null if the watcher must wait for the engine.
  [[nodiscard]] std::shared_ptr<Slice> read_slice(Watcher& watcher);
  /// Puts the watcher's events into out_. Returns false if it must wait for their previous versions.
  [[nodiscard]] bool encode(Watcher& watcher, Slice& slice);
  [[nodiscard]] bool fetch_previous(Watcher& watcher, Slice& slice);
  /// Serves the watchers that had to wait until a revision with many changes was fully applied.
  void serve_late();
  /// These two advance the watcher past the slice, unless it must wait for the engine. The sink may cancel it.
  void deliver(Watcher& watcher, Slice& slice);
  void deliver_large(Watcher& watcher, Slice& slice);
  void end_large(Watcher& watcher);
  [[nodiscard]] bool may_fetch() const {
    return fetching_bytes_ < kFetchedSlices * context_.settings.watch_slice_bytes;
  }
  void wait_for_engine(Watcher& watcher, std::size_t bytes);
  void end_fetch(Watcher& watcher);
  void on_fetched(std::uint64_t id);
  /// Serves the queue at the end of this loop iteration.
  void defer_sync();
  void run_deferred_sync(std::uint64_t);
  void remove(Watcher& watcher);

  // ---- progress notifications
  void arm_progress(Stream& stream);
  void on_progress_timer(std::uint64_t number);

  KvContext& context_;
  WatcherIndex index_;
  std::deque<Watcher> slots_{1};
  std::vector<std::uint32_t> free_;
  std::uint64_t sequence_ = 0;
  std::size_t count_ = 0;
  std::size_t unsynced_count_ = 0;
  std::int64_t applied_ = 0;  ///< the last revision that the store has reported as applied

  std::vector<SharedEvent> new_events_;  ///< events of this loop iteration that some watcher wants
  std::vector<Hit> hits_;
  std::vector<WatcherId> touched_;  ///< watchers with hits, in order of their first hit
  std::vector<WatcherId> found_;    ///< scratch space for index lookups; kept to reuse its memory
  std::vector<WatchEvent> out_;
  bool is_flush_scheduled_ = false;
  bool is_flushing_ = false;
  bool is_sync_deferred_ = false;

  std::deque<WatcherId> queue_;  ///< unsynced watchers that can make progress
  std::int64_t growing_ = 0;     ///< the revision whose many events are still arriving in parts; 0 if none
  std::vector<WatcherId> late_;  ///< watchers that wait until revision `growing_` is fully applied
  Instant last_sync_ended_;
  env::Timer sync_timer_{context_.loop, Callback<>::to<&Watchers::sync_watchers>(this)};
  std::int64_t serving_order_ = 0;
  std::size_t fetching_bytes_ = 0;
  /// The history events that the current sync_watchers() call read last. The next watcher reuses them if it resumes
  /// from the same revision.
  std::shared_ptr<Slice> last_slice_;

  /// Used only for lookups. It is ordered by pointer, which is not deterministic, so it must never be iterated.
  std::map<WatchSink*, Stream> streams_;
  std::map<std::uint64_t, WatchSink*> sinks_;  ///< by stream number
  std::uint64_t streams_made_ = 0;
};

}  // namespace quorate::etcd
