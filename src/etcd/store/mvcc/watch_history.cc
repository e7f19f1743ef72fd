#include <algorithm>
#include <optional>
#include <utility>

#include "base/assert.h"
#include "etcd/store/mvcc/reads.h"

namespace quorate::etcd::store {
namespace {

constexpr std::int64_t kRecordsAPage = 4096;  ///< maximum records that one call checks; a revision can be very large
/// If a read of a revision must wait after this many records, it returns them instead of reading them again.
constexpr std::int64_t kRecordsOfPart = 256;
constexpr std::size_t kReadAheadBytes = 256U << 10;  ///< small, because several watchers may wait at once
constexpr std::size_t kPrefetchBytes = 1U << 20;

struct SubRevisions {
  std::int64_t first = 0;
  std::int64_t last = INT64_MAX;
};

/// The part of a revision that may have changed `range`. Without it, each of many narrow watchers would read all
/// records of a large deletion.
SubRevisions changes_of(const KeyIndex& index, const KeyRange& range, std::int64_t main) {
  SubRevisions changes{.first = INT64_MAX, .last = -1};
  std::int64_t visits = 0;
  for (KeyIndex::Cursor at = index.lower_bound(range.from); at.valid() && range.contains(at.entry().key()); at.next()) {
    if (++visits > kRecordsAPage) {
      return {};
    }
    const KeyEntry& entry = at.entry();
    std::optional<Version> version = entry.latest().main <= main ? entry.latest() : entry.before({main + 1, 0});
    for (; version && version->main == main; version = entry.before(version->revision())) {
      changes.first = std::min<std::int64_t>(changes.first, version->sub);
      changes.last = std::max<std::int64_t>(changes.last, version->sub);
    }
  }
  return changes;
}

/// Collects the events of one page.
struct HistoryWalk {
  const Mvcc& mvcc;
  RecordReader& reader;
  const HistoryQuery& query;
  const std::int64_t compacted;
  std::vector<Event>& events;
  const KeyRange range = key_range(query.key, query.end);
  std::int64_t records = 0;
  std::size_t bytes = 0;
  std::size_t last_record_bytes = 0;

  [[nodiscard]] bool is_full() const { return records >= kRecordsAPage || bytes >= query.max_bytes; }

  /// Reads on from `at`, and advances its sub-revision. Returns true at the end of the revision.
  bool read_revision(Revision& at) {
    // The index may lack the tombstones of the compacted revision.
    bool may_skip = query.from.main == query.last && at.main > compacted;
    for (SubRevisions wanted; at.sub <= wanted.last; at.sub = std::max(at.sub + 1, wanted.first)) {
      if (is_full()) {
        return false;
      }
      Buffer record;
      const env::Lookup::State state = reader.read(at, record);
      if (state == env::Lookup::State::pending) {
        return false;
      }
      ++records;
      if (state == env::Lookup::State::absent) {
        // A record may be missing only at the compacted revision, and only if a later change of the same revision
        // replaced it.
        QUORATE_ASSERT(at.main == compacted && at.sub < INT32_MAX, "a revision ends with a last change", at.main,
                       at.sub);
        continue;
      }
      last_record_bytes = record.size();
      const RecordView view = view_of(record);
      const bool is_event = range.contains(view.kv.key) && mvcc.is_kept(view.kv.key, at, compacted);
      // Skipping a recent record copies nothing. If its size counted, a watcher of a few small objects would catch up
      // as slowly as a watcher of all keys.
      if (is_event || !reader.is_recent(at)) {
        bytes += record.size();
      }
      if (is_event) {
        add_event(view, at, record);
      } else if (std::exchange(may_skip, false)) {
        wanted = changes_of(mvcc.index(), range, at.main);
      }
      if (view.last) {
        return true;
      }
    }
    return true;
  }

  /// The event shares the bytes of `record`.
  void add_event(const RecordView& view, Revision at, const Buffer& record) {
    Event event{.type = view.tombstone ? Event::Type::erase : Event::Type::put,
                .key = record.slice_of(view.kv.key),
                .value = record.slice_of(view.kv.value),
                .create_revision = view.kv.create_revision,
                .mod_revision = at.main,
                .sub_revision = at.sub,
                .version = view.kv.version,
                .lease = view.kv.lease};
    // prev_kv is the pair that a read at the previous revision sees. There is none if that revision is compacted.
    if (at.main - 1 >= compacted && (view.tombstone || view.kv.version > 1)) {
      const KeyEntry* entry = mvcc.index().find(view.kv.key);
      const std::optional<Version> before = entry == nullptr ? std::nullopt : entry->before(at);
      if (before && !before->tombstone) {
        event.previous_revision = before->main;
        event.previous_sub = before->sub;
        event.previous_bytes = before->size_bytes;
      }
    }
    bytes += query.counts_previous ? event.previous_bytes : 0;
    events.push_back(std::move(event));
  }
};

}  // namespace

HistoryPage Reads::history(const HistoryQuery& query, Callback<> ready) {
  const std::int64_t compacted = query.compacted.value_or(mvcc_.compact_revision());
  QUORATE_ASSERT(query.from.main >= compacted, "history begins after the compacted revision", query.from.main,
                 compacted);
  Revision first{std::max<std::int64_t>(query.from.main, 2), query.from.sub};  // the first write has revision 2
  if (first.main == mvcc_.revision_without_records()) {
    ++first.main;
  }
  const std::int64_t last = std::min(mvcc_.revision(), query.last);
  HistoryPage page;
  HistoryWalk walk{mvcc_, reader(), query, compacted, page.events};
  Revision at = first;
  Revision next = first;
  std::size_t event_count = 0;  // before `next`
  const auto advance = [&] {
    next = at;
    event_count = page.events.size();
    reader().release_used();
  };
  reader().begin();
  while (at.main <= last && page.events.size() < query.max_events && walk.read_revision(at)) {
    at = {at.main + 1, 0};
    advance();
  }
  // An incomplete revision is left for the next page, unless it needs several pages anyway.
  const bool is_part = at.main == first.main && at.sub > first.sub && (walk.is_full() || at.sub >= kRecordsOfPart);
  if (is_part) {
    advance();
  }
  page.events.resize(event_count);
  page.next_revision = next.main;
  page.next_sub = next.sub;
  // After a page with events, the caller requests the next one by itself.
  page.pending = !reader().complete() && page.events.empty() && !is_part;
  if (page.pending) {
    reader().read_ahead({at.main, at.sub + 1}, {last + 1, 0}, kReadAheadBytes);
  } else if (!reader().complete() && reader().can_cache(walk.last_record_bytes)) {
    // The missing record tends to arrive while the caller sends these events. So the next page would not be pending
    // either, and each page would end with one block of the engine.
    reader().prefetch({at.main, at.sub + 1}, {last + 1, 0}, std::min(query.max_bytes, kPrefetchBytes));
  }
  (void)reader().finish(page.pending ? ready : Callback<>());
  return page;
}

env::Lookup Reads::record_at(Revision at, std::int64_t compacted, Callback<> ready) {
  if (at.main > mvcc_.revision() || at.main < 2) {
    return {};
  }
  reader().begin();
  Buffer record;
  const env::Lookup::State state = reader().read(at, record);
  (void)reader().finish(ready);
  if (state != env::Lookup::State::value) {
    return {.state = state};
  }
  if (!mvcc_.is_kept(view_of(record).kv.key, at, compacted)) {
    return {};
  }
  return {state, record.slice_of(pair_of(record))};
}

}  // namespace quorate::etcd::store
