#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "etcd/store/store_impl.h"

namespace quorate::kv {

using codec::RangeRequest;

bool has_filters(const RangeRequest& request) {
  return request.min_mod_revision != 0 || request.max_mod_revision != 0 || request.min_create_revision != 0 ||
         request.max_create_revision != 0;
}

/// Without a sort order, the limit applies in key order, whatever the sort target: etcd's quirk.
bool is_in_key_order(const RangeRequest& request) {
  return request.sort_order == RangeRequest::none ||
         (request.sort_target == RangeRequest::by_key && request.sort_order == RangeRequest::ascend);
}

bool passes_filters(const RangeRequest& request, const VersionInfo& info) {
  return (request.max_mod_revision == 0 || info.at.main <= request.max_mod_revision) &&
         (request.min_mod_revision == 0 || info.at.main >= request.min_mod_revision) &&
         (request.max_create_revision == 0 || info.create_revision <= request.max_create_revision) &&
         (request.min_create_revision == 0 || info.create_revision >= request.min_create_revision);
}

std::int64_t sort_number(std::int32_t target, const VersionInfo& info) {
  switch (target) {
    case RangeRequest::by_version: return info.version;
    case RangeRequest::by_create: return info.create_revision;
    default: return info.at.main;
  }
}

ByteView value_of_record(const Buffer& record) {
  const Result<RecordView> view = read_record(record.view());
  QUORATE_ASSERT(view.has_value(), "a record of the engine is readable", record.size());
  return view->kv.value;
}

/// The number of keys of the range that exist at the revision. Nothing if more than `most` keys would have to be
/// checked.
std::optional<std::int64_t> StoreImpl::count_at(const KeyRange& range, std::int64_t revision, std::size_t most) const {
  if (!range.open && range.to <= range.from) {
    return 0;
  }
  if (revision == index_revision()) {
    const std::uint64_t end = range.open ? index_.live_count() : index_.rank(range.to);
    return static_cast<std::int64_t>(end - index_.rank(range.from));
  }
  VersionInfo info;
  std::int64_t count = 0;
  KeyIndex::Cursor at = index_.lower_bound(range.from);
  for (; at.valid() && range.contains(at.entry().key()); at.next(), --most) {
    if (most == 0) {
      return std::nullopt;
    }
    count += at.entry().find_at(revision, info) ? 1 : 0;
  }
  return count;
}

void StoreImpl::gather(const KeyRange& range, std::int64_t revision, std::size_t limit, std::vector<Found>& out) const {
  VersionInfo info;
  const bool newest = revision == index_revision();
  KeyIndex::Cursor at = index_.lower_bound(range.from);
  while (out.size() < limit) {
    if (newest) {
      at.skip_dead();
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
void StoreImpl::gather_last(const KeyRange& range, std::size_t limit, std::vector<Found>& out) const {
  const std::uint64_t end = range.open ? index_.live_count() : index_.rank(range.to);
  const std::uint64_t begin = std::max(index_.rank(range.from), end > limit ? end - limit : 0);
  KeyIndex::Cursor at = index_.select_live(begin);
  for (std::uint64_t i = begin; i < end; ++i) {
    at.skip_dead();
    out.push_back({&at.entry(), at.entry().latest_info(), {}});
    at.next();
  }
  std::ranges::reverse(out);
}

void StoreImpl::read_found(const RangeRequest& request, std::vector<Found>& found) {
  if (request.keys_only) {
    return;
  }
  for (Found& one : found) {
    if (one.record.empty()) {
      (void)read_value(one.info.at, one.record);
    }
  }
}

void StoreImpl::sort_by_value(Selection& selection, bool descend) {
  for (Found& one : selection.found) {
    (void)read_value(one.info.at, one.record);
  }
  if (!reader().complete()) {
    return;
  }
  std::ranges::stable_sort(selection.found, [descend](const Found& a, const Found& b) {
    const ByteView left = value_of_record(a.record);
    const ByteView right = value_of_record(b.record);
    return descend ? right < left : left < right;
  });
}

/// A single key needs no order and no limit, so this common read uses one look-up.
void StoreImpl::select_one(const RangeRequest& request, std::int64_t revision, Selection& out) const {
  KeyEntry* entry = index_.find(request.key);
  VersionInfo info;
  if (entry == nullptr || !entry->find_at(revision, info)) {
    return;
  }
  out.count = 1;
  if (!request.count_only && passes_filters(request, info)) {
    out.found.push_back({entry, info, {}});
  }
}

bool StoreImpl::is_within(const Bound& bound, const std::vector<Found>& found) {
  std::size_t bytes = 0;
  for (const Found& one : found) {
    bytes += one.info.at.size_bytes;
  }
  return bytes <= bound.bytes;
}

void StoreImpl::select(const RangeRequest& request, const Bound& bound, Selection& out) {
  const std::int64_t now = visible_revision();
  const std::int64_t revision = request.revision <= 0 ? now : request.revision;
  if (revision > now || revision < compact_revision_) {
    out.failure = revision > now ? Failure::future_revision : Failure::compacted;
    return;
  }
  const KeyRange range = key_range(request.key, request.range_end);
  if (range.single) {
    select_one(request, revision, out);
    return;
  }
  const std::optional<std::int64_t> count = count_at(range, revision, bound.keys);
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
  const bool is_last =
      request.sort_target == RangeRequest::by_key && descend && !has_filters(request) && revision == index_revision();
  const std::size_t all = static_cast<std::size_t>(out.count);
  if ((plain || is_last ? std::min(all, limit) : all) > bound.keys) {
    out.is_large = true;
    return;
  }
  if (is_last) {
    gather_last(range, limit, out.found);
    out.more = all > limit;
  } else {
    gather(range, revision, plain && request.limit > 0 ? limit + 1 : out.found.max_size(), out.found);
    std::erase_if(out.found, [&request](const Found& one) { return !passes_filters(request, one.info); });
    if (request.sort_target == RangeRequest::by_value) {
      if (!is_within(bound, out.found)) {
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
  out.is_large = !request.keys_only && !is_within(bound, out.found);
}

template <class Use>
void StoreImpl::with_fields(const RangeRequest& request, const Selection& selection, Use use) {
  std::vector<ByteView>& kvs = views_;
  kvs.clear();
  if (request.keys_only) {
    // Answers from the index alone. As in etcd 3.7, the lease is not filled in.
    std::size_t total = 0;
    const auto pair = [](const Found& one) {
      return codec::KeyValue{.key = one.entry->key(),
                             .create_revision = one.info.create_revision,
                             .mod_revision = one.info.at.main,
                             .version = one.info.version};
    };
    for (const Found& one : selection.found) {
      total += codec::key_value_size(pair(one));
    }
    scratch_.resize(total);
    char* to = scratch_.data();
    for (const Found& one : selection.found) {
      char* const end = codec::write_key_value(to, pair(one));
      kvs.emplace_back(to, static_cast<std::size_t>(end - to));
      to = end;
    }
  } else {
    for (const Found& one : selection.found) {
      kvs.push_back(one.record.view().substr(1));
    }
  }
  use(codec::RangeFields{.kvs = kvs, .more = selection.more, .count = selection.count});
}

state::Execution StoreImpl::range(ByteView bytes, Reply& reply, Callback<> ready) {
  reply = Reply{.revision = revision_};
  RangeRequest request;
  if (!codec::read_request(bytes, request)) {
    reply.failure = Failure::malformed;
    return state::Execution::done;
  }
  reader_.begin();
  Selection selection;
  select(request, {limits_.max_read_keys, limits_.max_read_bytes}, selection);
  reply.failure = selection.failure;
  if (selection.failure == Failure::none && !selection.is_large) {
    read_found(request, selection.found);
    if (reader_.complete()) {
      with_fields(request, selection,
                  [&reply](const codec::RangeFields& fields) { reply.body = codec::encode_reply(fields); });
    }
  }
  const state::Execution execution = reader_.finish(ready);
  stats_.ranges += execution == state::Execution::done ? 1 : 0;
  return selection.is_large && execution == state::Execution::done ? state::Execution::paused : execution;
}

std::shared_ptr<RangeWalk> StoreImpl::walk(Buffer bytes) {
  RangeRequest request;
  const bool is_read = codec::read_request(bytes.view(), request);
  QUORATE_ASSERT(is_read, "range() has read this request", bytes.size());
  auto walk = std::make_shared<RangeWalker>(
      RangeWalker::Source{.index = index_, .recent = recent_, .records = records_, .keys = keys_}, std::move(bytes),
      request.revision <= 0 ? revision_ : request.revision);
  walks_.push_back(walk);
  return walk;
}

/// True if a response in progress still reads a revision that the compaction would remove.
bool StoreImpl::is_compaction_held() {
  std::erase_if(walks_, [](const auto& walk) { return walk.expired(); });
  return std::ranges::any_of(walks_, [this](const auto& each) {
    const std::shared_ptr<RangeWalker> walk = each.lock();
    return !walk->is_lost() && walk->revision() < compact_revision_;
  });
}

void StoreImpl::lose_walks() {
  for (const std::weak_ptr<RangeWalker>& each : std::exchange(walks_, {})) {
    if (const std::shared_ptr<RangeWalker> walk = each.lock()) {
      walk->lose();
    }
  }
}

state::Execution StoreImpl::apply_range(const RangeRequest& request, Task& task, codec::TxnReplyWriter& reply) {
  if (!task.wants_reply) {
    return state::Execution::done;
  }
  Selection selection;
  select(request, task.bound, selection);
  if (selection.is_large || (!request.keys_only && !is_within(task.bound, selection.found))) {
    return state::Execution::paused;
  }
  const bool reads_all = has_filters(request) || !is_in_key_order(request);
  const std::size_t keys = reads_all ? static_cast<std::size_t>(selection.count) : selection.found.size();
  task.bound.keys -= std::min(task.bound.keys, keys);
  for (const Found& one : selection.found) {
    task.bound.bytes -= std::min<std::size_t>(task.bound.bytes, one.info.at.size_bytes);
  }
  read_found(request, selection.found);
  if (!reader().complete()) {
    return state::Execution::pending;
  }
  with_fields(request, selection, [&](const codec::RangeFields& fields) { reply.add(fields, visible_revision()); });
  return state::Execution::done;
}

}  // namespace quorate::kv
