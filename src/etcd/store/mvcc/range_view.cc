#include "etcd/store/mvcc/range_view.h"

#include <algorithm>

#include "base/assert.h"
#include "etcd/store/range_scan.h"

namespace quorate::etcd::store {

using wire::RangeRequest;

namespace {

bool needs_record(const Found& one, bool keys_only) { return !keys_only || !has_lease_in_index(*one.entry, one.info); }

wire::KeyValue key_only_of(const Found& one) {
  return key_only(*one.entry, one.info, one.record.empty() ? one.entry->lease() : view_of(one.record).kv.lease);
}

}  // namespace

bool has_filters(const RangeRequest& request) {
  return request.min_mod_revision != 0 || request.max_mod_revision != 0 || request.min_create_revision != 0 ||
         request.max_create_revision != 0;
}

/// An etcd quirk: without a sort order, the limit applies in key order, regardless of the sort target.
bool is_in_key_order(const RangeRequest& request) {
  return request.sort_order == RangeRequest::none ||
         (request.sort_target == RangeRequest::by_key && request.sort_order == RangeRequest::ascend);
}

bool passes_filters(const RangeRequest& request, const VersionInfo& info) {
  const auto is_within = [](std::int64_t revision, std::int64_t min, std::int64_t max) {
    return (max == 0 || revision <= max) && (min == 0 || revision >= min);  // a bound of 0 is not set
  };
  return is_within(info.at.main, request.min_mod_revision, request.max_mod_revision) &&
         is_within(info.create_revision, request.min_create_revision, request.max_create_revision);
}

std::int64_t sort_number(std::int32_t target, const VersionInfo& info) {
  switch (target) {
    case RangeRequest::by_version: return info.version;
    case RangeRequest::by_create: return info.create_revision;
    default: return info.at.main;
  }
}

bool View::read_value(const Version& at, Buffer& value) {
  const env::Lookup::State state = reader_.read(at.revision(), value);
  QUORATE_ASSERT(state != env::Lookup::State::absent, "the engine holds every revision of the index", at.main, at.sub);
  return state == env::Lookup::State::value;
}

void View::fetch_records(KeyIndex::Cursor at, const KeyRange& range, std::int64_t revision) {
  constexpr int kKeys = 1024;
  std::size_t bytes = 0;
  for (int i = 0; i < kKeys && bytes < kFetchBytes && at.valid() && range.contains(at.entry().key()); ++i, at.next()) {
    if (VersionInfo info; at.entry().find_at(revision, info)) {
      Buffer ignored;
      (void)read_value(info.at, ignored);
      bytes += info.at.size_bytes;
    }
  }
}

std::optional<std::int64_t> View::count_at(const KeyRange& range, std::int64_t revision, std::size_t max) const {
  if (!range.open && range.to <= range.from) {
    return 0;
  }
  if (revision == mvcc_.newest_revision()) {
    const std::uint64_t end = range.open ? mvcc_.index().live_count() : mvcc_.index().rank(range.to);
    return static_cast<std::int64_t>(end - mvcc_.index().rank(range.from));
  }
  if (const RangeCountCache::Known* known = count_cache_.find(range, revision)) {
    if (const std::optional<std::int64_t> passed = count_each({known->from, range.from}, revision, max)) {
      return known->count - *passed;
    }
  }
  return count_each(range, revision, max);
}

std::optional<std::int64_t> View::count_each(const KeyRange& range, std::int64_t revision, std::size_t max) const {
  VersionInfo info;
  std::int64_t count = 0;
  KeyIndex::Cursor at = mvcc_.index().lower_bound(range.from);
  for (; at.valid() && range.contains(at.entry().key()); at.next(), --max) {
    if (max == 0) {
      return std::nullopt;
    }
    count += at.entry().find_at(revision, info) ? 1 : 0;
  }
  return count;
}

void View::gather(const KeyRange& range, std::int64_t revision, std::size_t limit, std::vector<Found>& out) const {
  VersionInfo info;
  const bool newest = revision == mvcc_.newest_revision();
  KeyIndex::Cursor at = mvcc_.index().lower_bound(range.from);
  while (out.size() < limit) {
    if (newest) {
      mvcc_.index().skip_dead(at);
    }
    if (!at.valid() || !range.contains(at.entry().key())) {
      return;
    }
    if (at.entry().find_at(revision, info)) {
      out.push_back({&at.entry(), info, {}});
    }
    at.next();
  }
}

/// The last `limit` live keys of the range, descending, found by their rank.
void View::gather_last(const KeyRange& range, std::size_t limit, std::vector<Found>& out) const {
  const std::uint64_t end = range.open ? mvcc_.index().live_count() : mvcc_.index().rank(range.to);
  const std::uint64_t begin = std::max(mvcc_.index().rank(range.from), end > limit ? end - limit : 0);
  KeyIndex::Cursor at = mvcc_.index().select_live(begin);
  for (std::uint64_t i = begin; i < end; ++i) {
    mvcc_.index().skip_dead(at);
    out.push_back({&at.entry(), at.entry().latest_info(), {}});
    at.next();
  }
  std::ranges::reverse(out);
}

void View::sort_by_value(Selection& selection, bool descend) {
  for (Found& one : selection.found) {
    (void)read_value(one.info.at, one.record);
  }
  if (!reader_.complete()) {
    return;
  }
  std::ranges::stable_sort(selection.found, [descend](const Found& a, const Found& b) {
    const ByteView left = view_of(a.record).kv.value;
    const ByteView right = view_of(b.record).kv.value;
    return descend ? right < left : left < right;
  });
}

/// Fast path for the common single-key Range: one index lookup, without sorting or a limit.
void View::select_one(const RangeRequest& request, std::int64_t revision, Selection& out) const {
  KeyEntry* entry = mvcc_.index().find(request.key);
  VersionInfo info;
  if (entry == nullptr || !entry->find_at(revision, info)) {
    return;
  }
  out.count = 1;
  if (!request.count_only && passes_filters(request, info)) {
    out.found.push_back({entry, info, {}});
  }
}

std::size_t bytes_of(const std::vector<Found>& found, bool keys_only) {
  std::size_t bytes = 0;
  for (const Found& one : found) {
    bytes += needs_record(one, keys_only) ? one.info.at.size_bytes : one.entry->key().size();
  }
  return bytes;
}

void View::select(const RangeRequest& request, const ReadLimit& read_limit, Selection& out) {
  const std::int64_t now = this->revision();
  const std::int64_t revision = request.revision <= 0 ? now : request.revision;
  if (revision > now || revision < mvcc_.compact_revision()) {
    out.failure = revision > now ? Failure::future_revision : Failure::compacted;
    return;
  }
  const KeyRange range = key_range(request.key, request.range_end);
  if (range.single) {
    select_one(request, revision, out);
    return;
  }
  const std::optional<std::int64_t> count = count_at(range, revision, read_limit.keys);
  if (!count) {
    out.is_large = true;
    return;
  }
  out.count = *count;
  if (request.count_only || out.count == 0) {
    return;
  }
  const bool plain = is_in_key_order(request) && !has_filters(request);
  const std::size_t limit = request.limit > 0 ? static_cast<std::size_t>(request.limit) : out.found.max_size();
  const bool descend = request.sort_order == RangeRequest::descend;
  const bool is_last = request.sort_target == RangeRequest::by_key && descend && !has_filters(request) &&
                       revision == mvcc_.newest_revision();
  const std::size_t all = static_cast<std::size_t>(out.count);
  if ((plain || is_last ? std::min(all, limit) : all) > read_limit.keys) {
    out.is_large = true;
    return;
  }
  if (is_last) {
    gather_last(range, limit, out.found);
    out.more = all > limit;
  } else {
    gather(range, revision, plain && request.limit > 0 ? limit + 1 : out.found.max_size(), out.found);
    const bool is_page_of_long_list = plain && all > limit && all > read_limit.keys;
    if (is_page_of_long_list && visibility_ == Visibility::committed) {
      count_cache_.add(key_range(out.found[limit - 1].entry->key(), request.range_end), revision,
                       out.count - request.limit + 1);
    }
    std::erase_if(out.found, [&request](const Found& one) { return !passes_filters(request, one.info); });
    if (request.sort_target == RangeRequest::by_value) {
      out.sorted_bytes = bytes_of(out.found, false);
      if (out.sorted_bytes > read_limit.bytes) {
        out.is_large = true;
        return;
      }
      sort_by_value(out, descend);
    } else if (request.sort_target == RangeRequest::by_key) {
      if (descend) {
        std::ranges::reverse(out.found);
      }
    } else {
      const auto by = [target = request.sort_target](const Found& one) { return sort_number(target, one.info); };
      descend ? std::ranges::stable_sort(out.found, std::ranges::greater{}, by)
              : std::ranges::stable_sort(out.found, std::ranges::less{}, by);
    }
    if (out.found.size() > limit) {
      out.found.resize(limit);
      out.more = true;
    }
  }
  out.is_large = bytes_of(out.found, request.keys_only) > read_limit.bytes;
}

std::optional<wire::RangeFields> View::read_pairs(const RangeRequest& request, Selection& selection) {
  for (Found& one : selection.found) {
    if (needs_record(one, request.keys_only) && one.record.empty()) {
      (void)read_value(one.info.at, one.record);
    }
  }
  if (!reader_.complete()) {
    return std::nullopt;
  }
  pairs_.clear();
  if (request.keys_only) {
    std::size_t total = 0;
    for (const Found& one : selection.found) {
      total += wire::key_value_size(key_only_of(one));
    }
    key_pairs_.resize(total);
    char* to = key_pairs_.data();
    for (const Found& one : selection.found) {
      char* const end = wire::write_key_value(to, key_only_of(one));
      pairs_.emplace_back(to, static_cast<std::size_t>(end - to));
      to = end;
    }
  } else {
    for (const Found& one : selection.found) {
      pairs_.push_back(pair_of(one.record));
    }
  }
  return wire::RangeFields{.kvs = pairs_, .more = selection.more, .count = selection.count};
}

}  // namespace quorate::etcd::store
