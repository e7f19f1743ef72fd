#include <algorithm>
#include <memory>
#include <optional>
#include <span>
#include <utility>

#include "base/assert.h"
#include "etcd/store/index/range_changes.h"
#include "etcd/store/mvcc/reads.h"

namespace quorate::etcd::store {
namespace {

constexpr std::int64_t kRecordsAPage = 4096;  ///< maximum records that one call checks; a revision can be very large
/// If a read of a revision must wait after this many records, it returns them instead of reading them again.
constexpr std::int64_t kRecordsOfPart = 256;
constexpr std::size_t kReadAheadBytes = 256U << 10;  ///< small, because several watchers may wait at once
constexpr std::size_t kPrefetchBytes = 1U << 20;

/// A new search of the index may visit this many keys for each revision that it could save, within bounds.
constexpr std::int64_t kVisitsPerRevision = 4;
constexpr std::int64_t kMinFirstVisits = 256;
constexpr std::int64_t kMaxFirstVisits = 32'768;
/// Until the search is complete, all records are read. It continues with each record of another key, for about as long
/// as reading that took. So a watcher of nearly all changes hardly searches, and one of few changes hardly reads.
constexpr std::int64_t kVisitsPerSkippedRecord = 16;
/// If at least one in so many revisions is an event, one scan of the engine is cheaper than reading each event.
constexpr std::int64_t kDenseRevisions = 8;

/// Collects the events of one page.
struct HistoryWalk {
  const Mvcc& mvcc;
  RecordReader& reader;
  const HistoryQuery& query;
  const std::int64_t compacted;
  const std::int64_t last;  ///< the last main revision that may be read
  std::vector<Event>& events;
  const KeyRange range = key_range(query.key, query.end);
  std::shared_ptr<RangeChanges> changes = query.changes;
  std::int64_t records = 0;
  std::size_t bytes = 0;
  std::size_t last_record_bytes = 0;

  [[nodiscard]] bool is_full() const { return records >= kRecordsAPage || bytes >= query.max_bytes; }

  /// True if no other record from `at` on must be read than those of `changes`, as far as they reach.
  [[nodiscard]] bool is_listed(Revision at) const {
    // The index may lack the tombstones of the compacted revision.
    return changes != nullptr && changes->is_complete() && changes->covers(at) && at.main > compacted;
  }

  /// The first record at or after `at` that may be an event, or else the revision after the last one.
  [[nodiscard]] Revision next_wanted(Revision at) const {
    if (!is_listed(at) || at.main > last) {
      return at;
    }
    const std::span<const RangeChanges::Change> next = changes->from(at);
    return std::min(next.empty() ? changes->end() : next.front().revision(), Revision{last + 1, 0});
  }

  /// Like next_wanted(), but at the start of a revision unless that is the one of `at`.
  [[nodiscard]] Revision skip_revisions(Revision at) const {
    const Revision wanted = next_wanted(at);
    return wanted.main > at.main ? Revision{wanted.main, 0} : at;
  }

  /// Begins a search unless the last one still applies. Returns where the page begins.
  [[nodiscard]] Revision begin(Revision from) {
    from = skip_revisions(from);
    if (from.main <= last && (changes == nullptr || !changes->covers(from))) {
      changes = std::make_shared<RangeChanges>(from, last, query.max_listed);
      changes->search(mvcc.index(), range,
                      std::clamp(kVisitsPerRevision * (last - from.main), kMinFirstVisits, kMaxFirstVisits));
    }
    return skip_revisions(from);
  }

  /// True if the page should end before `at`, so that the next one searches again.
  [[nodiscard]] bool is_after_list(Revision at) const { return changes->is_complete() && !changes->covers(at); }

  /// Requests the events after the missing record `at`, as far as they fit into a page. Returns false if a scan of the
  /// following records is better.
  bool fetch_changes(Revision at) {
    if (!is_listed(at)) {
      return false;
    }
    std::vector<Revision> wanted;
    std::size_t wanted_bytes = 0;
    for (const RangeChanges::Change& change : changes->from({at.main, at.sub + 1})) {
      if (change.main > last || wanted.size() >= query.max_events || wanted_bytes >= kReadAheadBytes) {
        break;
      }
      wanted.push_back(change.revision());
      wanted_bytes += change.size_bytes;
    }
    if (!wanted.empty() && wanted.back().main - at.main < kDenseRevisions * (std::ssize(wanted) - kDenseRevisions)) {
      return false;
    }
    for (const Revision next : wanted) {
      Buffer record;
      (void)reader.read(next, record);
    }
    return true;
  }

  /// Reads on from `at`, and advances its sub-revision. Returns true at the end of the revision.
  bool read_revision(Revision& at) {
    for (Revision wanted = next_wanted(at); wanted.main == at.main; wanted = next_wanted({at.main, at.sub + 1})) {
      at = wanted;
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
      } else {
        changes->search(mvcc.index(), range, kVisitsPerSkippedRecord);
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
  HistoryWalk walk{mvcc_, reader(), query, compacted, last, page.events};
  first = walk.begin(first);
  Revision at = first;
  Revision next = first;
  std::size_t event_count = 0;  // before `next`
  const auto advance = [&] {
    next = at;
    event_count = page.events.size();
    reader().release_used();
  };
  reader().begin();
  while (at.main <= last && page.events.size() < query.max_events && !walk.is_after_list(at) &&
         walk.read_revision(at)) {
    at = walk.skip_revisions({at.main + 1, 0});
    advance();
  }
  stats_.history_records += static_cast<std::uint64_t>(walk.records);
  // An incomplete revision is left for the next page, unless it needs several pages anyway.
  const bool has_begun_first = at.main == first.main && walk.records > 0;
  const bool needs_several_pages = walk.is_full() || walk.records >= kRecordsOfPart || first.sub > 0;
  const bool is_part = has_begun_first && needs_several_pages;
  if (is_part) {
    advance();
  }
  page.events.resize(event_count);
  page.next_revision = next.main;
  page.next_sub = next.sub;
  page.changes = walk.changes != nullptr && walk.changes->covers(next) ? walk.changes : nullptr;
  // After a page with events, the caller requests the next one by itself.
  page.pending = !reader().complete() && page.events.empty() && !is_part;
  const bool scans = !reader().complete() && !walk.fetch_changes(at);
  if (scans && page.pending) {
    reader().read_ahead({at.main, at.sub + 1}, {last + 1, 0}, kReadAheadBytes);
  } else if (scans && reader().can_cache(walk.last_record_bytes)) {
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
