#include <algorithm>

#include "base/assert.h"
#include "etcd/store/mvcc/reads.h"

namespace quorate::etcd::store {
namespace {

constexpr std::int64_t kRevisionsAPage = 4096;  ///< maximum revisions examined for one HistoryPage
constexpr std::int64_t kRecordsAPage = 4096;    ///< maximum records that one call checks; a revision can be very large
/// The number of revisions to prefetch when a record is not in memory.
constexpr std::int64_t kRevisionsAhead = 256;

}  // namespace

/// Builds the event for a record. `value` is the whole record, and the event shares its bytes.
Event Reads::make_event(const RecordView& view, Revision at, const Buffer& value) const {
  Event event{.type = view.tombstone ? Event::Type::erase : Event::Type::put,
              .key = value.slice_of(view.kv.key),
              .value = value.slice_of(view.kv.value),
              .create_revision = view.kv.create_revision,
              .mod_revision = at.main,
              .sub_revision = at.sub,
              .version = view.kv.version,
              .lease = view.kv.lease};
  // prev_kv is the pair that a read at the previous revision sees. There is none if that revision is compacted.
  if (at.main - 1 >= mvcc_.compact_revision() && (view.tombstone || view.kv.version > 1)) {
    const KeyEntry* entry = mvcc_.index().find(view.kv.key);
    if (const std::optional<Version> before = entry == nullptr ? std::nullopt : entry->before(at);
        before && !before->tombstone) {
      event.previous_revision = before->main;
      event.previous_sub = before->sub;
    }
  }
  return event;
}

HistoryPage Reads::history(Revision from, ByteView key, ByteView end, std::size_t max_events, Callback<> ready) {
  QUORATE_ASSERT(from.main >= mvcc_.compact_revision(), "history begins after the compacted revision", from.main,
                 mvcc_.compact_revision());
  HistoryPage page;
  page.next_revision = std::max<std::int64_t>(from.main, 2);  // the first write has revision 2
  if (page.next_revision == mvcc_.revision_without_records()) {
    ++page.next_revision;
  }
  page.next_sub = from.sub;
  const KeyRange range = key_range(key, end);
  const std::int64_t last = std::min(mvcc_.revision(), page.next_revision + kRevisionsAPage - 1);
  std::int64_t records = 0;
  reader().begin();
  for (std::int64_t main = page.next_revision;
       main <= last && page.events.size() < max_events && records < kRecordsAPage; ++main) {
    const std::size_t complete_events = page.events.size();
    const std::int64_t first = page.next_sub;
    std::int64_t sub = first;
    bool whole = false;
    bool waits = false;
    for (; !whole && sub - first < kRecordsAPage; ++sub) {
      Buffer value;
      const env::Lookup::State state = reader().read({main, sub}, value);
      if (state == env::Lookup::State::pending) {
        waits = true;
        break;
      }
      if (state == env::Lookup::State::absent) {
        // A record may be missing only at the compacted revision, and only if a later change of the same revision
        // replaced it.
        QUORATE_ASSERT(main == mvcc_.compact_revision() && sub < INT32_MAX, "a revision ends with a last change", main,
                       sub);
        continue;
      }
      const RecordView view = view_of(value);
      whole = view.last;
      if (range.contains(view.kv.key) && mvcc_.is_kept(view.kv.key, {main, sub})) {
        page.events.push_back(make_event(view, {main, sub}, value));
      }
    }
    records += sub - first;
    if (!whole) {
      // The revision was read only in part. If it is small, its events are left for the next page, which will contain
      // the whole revision. If it is large, the events read so far are returned now.
      const bool is_large = sub - first >= kRevisionsAhead || (waits && first > 0 && sub > first);
      if (is_large) {
        page.next_sub = sub;
      } else {
        page.events.resize(complete_events);
      }
      if (waits) {
        fetch_history(main, sub, last);
        page.pending = page.events.empty() && !is_large;
      }
      break;
    }
    page.next_revision = main + 1;
    page.next_sub = 0;
  }
  // Register the callback only for an empty, pending page. Otherwise the caller requests the next page by itself.
  (void)reader().finish(page.pending ? ready : Callback<>());
  return page;
}

/// Prefetches the records after (main, sub). Called when that record is not in memory, so the reader has to wait for
/// the disk anyway.
void Reads::fetch_history(std::int64_t main, std::int64_t sub, std::int64_t last) {
  constexpr std::int64_t kManyChanges = 16;  // a revision with this many changes probably has more
  Buffer ignored;
  if (sub >= kManyChanges) {
    for (std::int64_t ahead = sub + 1; ahead <= sub + kRevisionsAhead; ++ahead) {
      (void)reader().read({main, ahead}, ignored);
    }
    return;
  }
  for (std::int64_t ahead = main + 1; ahead <= std::min(last, main + kRevisionsAhead); ++ahead) {
    (void)reader().read({ahead, 0}, ignored);
  }
}

env::Lookup Reads::record_at(std::int64_t main, std::int64_t sub, Event& out, Callback<> ready) {
  reader().begin();
  env::Lookup result;
  result.state =
      main > mvcc_.revision() || main < 2 ? env::Lookup::State::absent : reader().read({main, sub}, result.value);
  if (result.state == env::Lookup::State::value) {
    const RecordView view = view_of(result.value);
    if (mvcc_.is_kept(view.kv.key, {main, sub})) {
      out = make_event(view, {main, sub}, result.value);
      result.value = result.value.slice(1, result.value.size() - 1);
    } else {
      result = {};
    }
  }
  (void)reader().finish(ready);
  return result;
}

}  // namespace quorate::etcd::store
