#include "etcd/service/watch_event_delivery.h"

#include <algorithm>
#include <ranges>
#include <tuple>
#include <utility>

#include "base/assert.h"
#include "base/hash.h"
#include "etcd/service/watch_progress_notify.h"

namespace quorate::etcd {
namespace {

std::uint64_t salt_of(const service::EngineContext& context) {
  Hasher hasher;
  hasher.add(context.group);
  hasher.add(context.self);
  hasher.add(context.incarnation);
  hasher.add(static_cast<std::uint64_t>(context.clock.wall().unix_ms));
  return hasher.value();
}

/// The number of events that fit into the next response. A revision is never split, so a response is larger than
/// kPartBytes only if it has one revision. Many clients accept at most 4 MiB.
std::size_t size_of_part(std::span<const WatchEvent> events) {
  constexpr std::size_t kPartBytes = 1U << 20;
  std::size_t bytes = 0;
  std::size_t revision_begin = 0;
  for (std::size_t i = 0; i < events.size(); ++i) {
    if (i > 0 && events[i].event->mod_revision != events[i - 1].event->mod_revision) {
      revision_begin = i;
    }
    bytes += events[i].encoded.size();
    if (bytes > kPartBytes && revision_begin > 0) {
      return revision_begin;
    }
  }
  return events.size();
}

}  // namespace

Watchers::Watchers(KvContext& context) : context_(context), index_(salt_of(context)) {}

void Watchers::shut_down() {
  sync_timer_.cancel();
  queue_.clear();
  for (auto& [number, sink] : sinks_) {
    streams_.at(sink).timer.cancel();
  }
}

Watchers::Watcher* Watchers::find(WatcherId id) {
  const auto slot = static_cast<std::size_t>(id & ((1U << kSlotBits) - 1));
  return id != 0 && slot < slots_.size() && slots_[slot].id == id ? &slots_[slot] : nullptr;
}

const Watchers::Watcher* Watchers::find(WatcherId id) const {
  const auto slot = static_cast<std::size_t>(id & ((1U << kSlotBits) - 1));
  return id != 0 && slot < slots_.size() && slots_[slot].id == id ? &slots_[slot] : nullptr;
}

// ---- permissions --------------------------------------------------------------------------------------------

auth::AuthError Watchers::check(const WatchSpec& spec) const {
  return context_.store->auth().check_range(spec.client.caller(), spec.key.view(), spec.range_end.view(),
                                            auth::Access::read);
}

void Watchers::on_auth_changed() {
  const auth::AuthState& state = context_.store->auth();
  if (!state.is_enabled()) {
    return;
  }
  // Iterate by index, because on_refused() may create watchers and so add slots.
  for (std::size_t slot = 0; slot < slots_.size(); ++slot) {
    Watcher& watcher = slots_[slot];
    if (watcher.id == 0) {
      continue;
    }
    const auth::Caller caller{.kind = watcher.caller, .user = watcher.user.view(), .revision = state.revision()};
    const auth::AuthError auth_error =
        state.check_range(caller, watcher.key.view(), watcher.end.view(), auth::Access::read);
    if (auth_error != auth::AuthError::none) {
      const WatcherId id = watcher.id;
      WatchSink* sink = watcher.sink;
      remove(watcher);
      sink->on_refused(id, auth_error);
    }
  }
}

// ---- creating and cancelling --------------------------------------------------------------------------------

WatcherId Watchers::create(const WatchSpec& spec, WatchSink& sink) {
  QUORATE_ASSERT(context_.serving().catch_up_state() == service::Outcome::ok, "a watch shows this member's own state",
                 context_.group);
  QUORATE_ASSERT(check(spec) == auth::AuthError::none, "the client may read the keys", context_.group);
  std::size_t slot = slots_.size();
  if (free_.empty()) {
    QUORATE_ASSERT(slot < (1U << kSlotBits), "front ends bound the number of watchers", slot);
    slots_.emplace_back();
  } else {
    slot = free_.back();
    free_.pop_back();
  }
  Watcher& watcher = slots_[slot];
  watcher = Watcher{};
  watcher.id = ++sequence_ << kSlotBits | slot;
  watcher.prev_kv = spec.prev_kv;
  watcher.no_put = spec.no_put;
  watcher.no_delete = spec.no_delete;
  watcher.progress_notify = spec.progress_notify;
  watcher.sink = &sink;
  watcher.key = spec.key;
  watcher.end = spec.range_end;
  watcher.caller = spec.client.kind;
  watcher.user = spec.client.user;
  context_.set_local_readers(++count_);
  const std::int64_t now = context_.store->revision();
  watcher.next = spec.start_revision == 0 ? now + 1 : spec.start_revision;
  watcher.created_at = now;
  watcher.served_at = ++serving_order_;
  ++unsynced_count_;
  if (watcher.next > now && growing_ == 0) {
    become_synced(watcher);
  } else {
    queue(watcher);
  }
  const auto [entry, is_new] = streams_.try_emplace(&sink, *this, streams_made_ + 1);
  Stream& stream = entry->second;
  if (is_new) {
    ++streams_made_;
    sinks_.emplace(stream.number, &sink);
  }
  watcher.stream = &stream;
  stream.watchers.insert(watcher.id);
  if (spec.progress_notify && !stream.timer.is_armed()) {
    arm_progress(stream);
  }
  return watcher.id;
}

void Watchers::cancel(WatcherId id) {
  if (Watcher* watcher = find(id); watcher != nullptr) {
    remove(*watcher);
  }
}

void Watchers::remove(Watcher& watcher) {
  if (watcher.is_synced()) {
    index_.remove(watcher.key.view(), watcher.end.view(), watcher.id);
  } else {
    --unsynced_count_;
  }
  const auto stream = streams_.find(watcher.sink);
  stream->second.watchers.erase(watcher.id);
  end_large(watcher);
  if (stream->second.watchers.empty()) {
    sinks_.erase(stream->second.number);
    streams_.erase(stream);
  }
  context_.set_local_readers(--count_);
  end_fetch(watcher);
  free_.push_back(static_cast<std::uint32_t>(watcher.id & ((1U << kSlotBits) - 1)));
  watcher = Watcher{};
}

bool Watchers::all_synced(std::span<const WatcherId> watchers, std::int64_t& revision) const {
  revision = context_.store->revision();
  return std::ranges::all_of(watchers, [&](WatcherId id) {
    const Watcher* watcher = find(id);
    if (watcher == nullptr || !watcher->is_synced()) {
      return false;
    }
    return watcher->first_hit == kNone && watcher->next <= revision + 1;
  });
}

void Watchers::on_sink_ready(WatchSink& sink) {
  const auto stream = streams_.find(&sink);
  if (stream == streams_.end()) {
    return;
  }
  if (Watcher* sender = find(stream->second.sending); sender != nullptr) {
    queue(*sender);
    return;
  }
  // The first watcher that is served may fill the sink again and starve the others. So alternate which kind goes first:
  // watchers that replay history from before their creation, or watchers that have merely fallen behind.
  const bool are_replays_first = stream->second.are_replays_first = !stream->second.are_replays_first;
  std::vector<std::tuple<bool, std::int64_t, WatcherId>> order;
  for (const WatcherId id : stream->second.watchers) {
    if (const Watcher& watcher = *find(id); watcher.state == State::unsynced) {
      const bool is_replay = watcher.next <= watcher.created_at;
      order.emplace_back(is_replay != are_replays_first, is_replay ? watcher.served_at : watcher.next, id);
    }
  }
  std::ranges::sort(order);
  for (const auto& [is_second, rank, id] : order) {
    Watcher& watcher = *find(id);
    watcher.unsynced_siblings = static_cast<std::uint8_t>(std::min(order.size(), kMaxUnsyncedSiblings));
    queue(watcher);
  }
  if (!order.empty()) {
    defer_sync();
  }
}

// ---- synced watchers ----------------------------------------------------------------------------------------

bool Watchers::wants(const Watcher& watcher, const store::Event& event) const {
  return event.type == store::Event::Type::put ? !watcher.no_put : !watcher.no_delete;
}

bool Watchers::may_send(const Watcher& watcher) {
  const WatcherId sending = watcher.stream->sending;
  return (sending == 0 || sending == watcher.id) && watcher.sink->can_take();
}

void Watchers::on_replaced(std::int64_t revision) {
  QUORATE_ASSERT(!is_flushing_ && revision >= applied_, "a state is replaced by a later one", revision, applied_);
  applied_ = revision;
  if (!index_.empty()) {
    resync_all();
  }
  serve_late();
}

void Watchers::serve_late() {
  growing_ = 0;
  for (const WatcherId id : std::exchange(late_, {})) {
    if (Watcher* watcher = find(id); watcher != nullptr && !watcher->is_synced()) {
      queue(*watcher);
    }
  }
}

void Watchers::on_first_events(std::int64_t revision, std::span<const store::Event> events) {
  growing_ = revision;
  for (const store::Event& event : events) {
    found_.clear();
    index_.find(event.key.view(), found_);
    for (const WatcherId id : found_) {
      Watcher& watcher = *find(id);
      if (event.mod_revision >= watcher.next && wants(watcher, event)) {
        const bool has_hits = watcher.first_hit != kNone;
        become_unsynced(watcher,
                        has_hits ? new_events_[hits_[watcher.first_hit].event].event().mod_revision : revision);
        late_.push_back(id);
      }
    }
  }
}

void Watchers::on_applied(std::int64_t revision, std::span<const store::Event> events) {
  QUORATE_ASSERT(!is_flushing_, "nothing is applied while watchers are notified", revision);
  QUORATE_ASSERT(applied_ == 0 || revision == applied_ + 1, "no revision is left out", revision, applied_);
  applied_ = revision;
  serve_late();
  if (index_.empty()) {
    return;
  }
  for (const store::Event& event : events) {
    found_.clear();
    index_.find(event.key.view(), found_);
    bool is_kept = false;
    for (const WatcherId id : found_) {
      hit(id, event, is_kept);
    }
  }
  if (!touched_.empty() && !std::exchange(is_flush_scheduled_, true)) {
    context_.loop.defer(Callback<>::to<&Watchers::flush>(this));
  }
}

void Watchers::hit(WatcherId id, const store::Event& event, bool& is_kept) {
  Watcher& watcher = *find(id);
  if (event.mod_revision < watcher.next || !wants(watcher, event)) {
    return;
  }
  if (!std::exchange(is_kept, true)) {
    new_events_.emplace_back(event);
  }
  const auto made = static_cast<std::uint32_t>(hits_.size());
  hits_.push_back({static_cast<std::uint32_t>(new_events_.size() - 1), kNone});
  if (watcher.first_hit == kNone) {
    watcher.first_hit = made;
    touched_.push_back(id);
  } else {
    hits_[watcher.last_hit].next = made;
  }
  watcher.last_hit = made;
}

void Watchers::flush(std::uint64_t) {
  is_flush_scheduled_ = false;
  is_flushing_ = true;
  std::vector<SharedEvent> events = std::exchange(new_events_, {});
  std::vector<Hit> hits = std::exchange(hits_, {});
  const std::vector<WatcherId> touched = std::exchange(touched_, {});
  for (const WatcherId id : touched) {
    flush_watcher(id, events, hits);
  }
  out_.clear();
  events.clear();
  hits.clear();
  new_events_ = std::move(events);
  hits_ = std::move(hits);
  is_flushing_ = false;
}

bool Watchers::fit_at_once(const Watcher& watcher, std::uint32_t first, const std::vector<SharedEvent>& events,
                           const std::vector<Hit>& hits) const {
  std::size_t bytes = 0;
  std::size_t unfetched_bytes = 0;
  for (std::uint32_t at = first; at != kNone; at = hits[at].next) {
    const SharedEvent& event = events[hits[at].event];
    bytes += event.bytes() + (watcher.prev_kv ? event.event().previous_bytes : 0);
    unfetched_bytes += watcher.prev_kv ? event.unfetched_bytes() : 0;
  }
  if (bytes > kLiveSlices * context_.settings.watch_slice_bytes ||
      (unfetched_bytes > kSmallResponseBytes && !may_fetch())) {
    return false;
  }
  return !context_.memory.watchers->is_short() || (bytes <= kSmallResponseBytes && watcher.sink->is_drained());
}

void Watchers::flush_watcher(WatcherId id, std::vector<SharedEvent>& events, const std::vector<Hit>& hits) {
  Watcher* watcher = find(id);
  if (watcher == nullptr || watcher->first_hit == kNone) {
    return;  // the watcher was cancelled or became unsynced after the events were applied
  }
  const std::uint32_t first = std::exchange(watcher->first_hit, kNone);
  watcher->last_hit = kNone;
  const std::int64_t from = events[hits[first].event].event().mod_revision;
  if (!may_send(*watcher)) {
    context_.trace(service::TracePoint::watcher_sink_full, id);
    become_unsynced(*watcher, from);
    return;
  }
  if (!fit_at_once(*watcher, first, events, hits)) {
    become_unsynced(*watcher, from);
    queue(*watcher);
    return;
  }
  out_.clear();
  const auto ready = Callback<>::to<&Watchers::on_fetched>(this, id);
  for (std::uint32_t at = first; at != kNone; at = hits[at].next) {
    SharedEvent& event = events[hits[at].event];
    if (watcher->prev_kv && !event.fetch_previous(*context_.store, context_.store->compact_revision(), ready)) {
      become_unsynced(*watcher, from);
      wait_for_engine(*watcher, event.unfetched_bytes());
      return;
    }
    out_.push_back({&event.event(), watcher->prev_kv ? event.with_previous() : event.plain()});
  }
  watcher->next = out_.back().event->mod_revision + 1;
  send(*watcher, 0);
}

/// Sends the events in out_ to the sink, in parts of about kPartBytes. The sink may cancel the watcher meanwhile.
void Watchers::send(Watcher& watcher, std::int64_t header_revision) {
  const WatcherId id = watcher.id;
  watcher.had_events = true;
  context_.kv_stats.events_sent += out_.size();
  std::span<const WatchEvent> left = out_;
  while (!left.empty() && watcher.id == id) {
    const std::span<const WatchEvent> part = left.first(size_of_part(left));
    left = left.subspan(part.size());
    watcher.sink->on_events(id, header_revision == 0 ? part.back().event->mod_revision : header_revision, part);
  }
}

void Watchers::become_unsynced(Watcher& watcher, std::int64_t next) {
  index_.remove(watcher.key.view(), watcher.end.view(), watcher.id);
  watcher.state = State::unsynced;
  watcher.first_hit = kNone;
  watcher.last_hit = kNone;
  watcher.next = next;
  watcher.slice_events = std::min<std::uint16_t>(watcher.slice_events, kFirstSlice);
  ++unsynced_count_;
}

void Watchers::resync_all() {
  context_.trace(service::TracePoint::watchers_resynced, count_);
  for (Watcher& watcher : slots_) {
    if (watcher.id != 0 && watcher.is_synced()) {
      const bool has_hits = watcher.first_hit != kNone;
      become_unsynced(watcher,
                      has_hits ? new_events_[hits_[watcher.first_hit].event].event().mod_revision : watcher.next);
      queue(watcher);
    }
  }
}

// ---- unsynced watchers --------------------------------------------------------------------------------------

void Watchers::become_synced(Watcher& watcher) {
  index_.add(watcher.key.view(), watcher.end.view(), watcher.id);
  watcher.state = State::synced;
  watcher.changes.reset();
  watcher.unsynced_siblings = 1;
  --unsynced_count_;
}

void Watchers::queue(Watcher& watcher) {
  if (!std::exchange(watcher.is_queued, true)) {
    queue_.push_back(watcher.id);
    schedule_sync();
  }
}

void Watchers::schedule_sync() {
  if (!sync_timer_.is_armed() && !context_.is_stopped) {
    sync_timer_.arm(context_.clock.now());
  }
}

void Watchers::sync_watchers(std::uint64_t) {
  // Catching up gets as much time as the loop's other work took. So it keeps up with a busy loop, and on a quiet one it
  // hardly delays a request, which needs several iterations.
  constexpr Duration kMinSyncTime = std::chrono::microseconds(300);
  const Instant began = context_.clock.now();
  const Instant until = began + std::max(kMinSyncTime, began - last_sync_ended_);
  std::size_t slices = 0;
  std::size_t left = queue_.size();
  bool waits = false;  // for the engine or for memory; both resume this function
  for (; left > 0 && slices < kSlicesPerIteration; --left) {
    Watcher* watcher = find(queue_.front());
    const bool reads = watcher != nullptr && watcher->slice == nullptr && !shares_last_slice(*watcher);
    waits =
        (reads && !may_fetch()) || !context_.memory.watchers->has_room(Callback<>::to<&Watchers::sync_watchers>(this));
    if (waits || (reads && slices > 0 && context_.clock.now() > until)) {
      break;
    }
    queue_.pop_front();
    if (watcher == nullptr) {
      continue;
    }
    watcher->is_queued = false;
    if (watcher->state != State::unsynced) {
      continue;
    }
    if (!may_send(*watcher)) {
      watcher->slice.reset();
      continue;  // on_sink_ready() queues it again
    }
    if (growing_ != 0 && watcher->next >= growing_) {
      late_.push_back(watcher->id);
      continue;
    }
    slices += reads ? 1 : 0;
    serve_slice(*watcher);
  }
  last_slice_.reset();
  out_.clear();
  unqueue_blocked(left);
  last_sync_ended_ = context_.clock.now();
  if (!queue_.empty() && !waits) {
    schedule_sync();
  }
}

/// Removes from the queue the watchers whose sink (client stream) is full. This is for fairness: if they stayed queued,
/// a watcher that was just served would always remain ahead of the watchers that on_sink_ready() queues later.
void Watchers::unqueue_blocked(std::size_t from) {
  const auto is_blocked = [this](WatcherId id) {
    Watcher* watcher = find(id);
    if (watcher != nullptr) {
      watcher->is_queued = may_send(*watcher);
    }
    return watcher != nullptr && !watcher->is_queued;
  };
  queue_.erase(std::remove_if(queue_.begin() + static_cast<std::ptrdiff_t>(from), queue_.end(), is_blocked),
               queue_.end());
}

void Watchers::serve_slice(Watcher& watcher) {
  const WatcherId id = watcher.id;
  if (!check_readable(watcher)) {
    return;
  }
  const std::shared_ptr<Slice> slice = watcher.slice != nullptr ? std::move(watcher.slice) : read_slice(watcher);
  if (slice == nullptr) {
    return;
  }
  watcher.served_at = ++serving_order_;
  if (watcher.large != nullptr) {
    deliver_large(watcher, *slice);
  } else if (slice->next.sub > 0) {
    watcher.next = slice->next.main;
    watcher.large = std::make_unique<LargeRevision>(watcher.next, *context_.store);
  } else {
    deliver(watcher, *slice);
  }
  if (watcher.id != id) {
    return;  // the sink cancelled the watcher
  }
  if (watcher.state == State::fetching) {
    watcher.slice = slice;
    return;
  }
  if (watcher.next > context_.store->revision() && growing_ == 0) {
    context_.trace(service::TracePoint::watcher_caught_up, id);
    become_synced(watcher);
  } else {
    queue(watcher);
  }
}

bool Watchers::check_readable(Watcher& watcher) {
  if (watcher.large != nullptr) {
    if (watcher.large->keep_readable(*context_.store)) {
      return true;
    }
    watcher.slice.reset();
    if (!watcher.large->has_sent()) {
      watcher.large.reset();  // the revision itself may have survived, without its previous versions
    }
  }
  const std::int64_t compacted = context_.store->compact_revision();
  if (watcher.large == nullptr && (watcher.slice != nullptr || watcher.next >= compacted)) {
    return true;
  }
  const WatcherId id = watcher.id;
  WatchSink* sink = watcher.sink;
  context_.trace(service::TracePoint::watcher_compacted, id);
  remove(watcher);
  sink->on_compacted(id, compacted);
  return false;
}

/// Sets how many past events the watcher reads in its next slice. If a stream has many unsynced watchers, each gets
/// small slices, so that none of them waits long.
void Watchers::size_next_slice(Watcher& watcher, const Slice& last) const {
  const std::size_t large = 1 + context_.settings.watch_slice_bytes / watcher.unsynced_siblings;
  std::size_t events = watcher.slice_events;
  if (last.bytes > large) {
    events = std::min(events, last.events.size()) / (last.bytes / large + 1);
  } else if (last.bytes < large / 4) {
    events *= 2;
  }
  watcher.slice_events = static_cast<std::uint16_t>(std::clamp<std::size_t>(events, 1, kLargestSlice));
}

store::HistoryQuery Watchers::query_of(const Watcher& watcher) const {
  store::HistoryQuery query{.from = {watcher.next, 0},
                            .key = watcher.key.view(),
                            .end = watcher.end.view(),
                            .max_events = watcher.slice_events,
                            .max_bytes = context_.settings.watch_slice_bytes,
                            .counts_previous = watcher.prev_kv,
                            .changes = watcher.changes,
                            .max_listed = std::clamp<std::size_t>(kListedChanges / (unsynced_count_ + 1),
                                                                  watcher.slice_events, kLongestList)};
  if (watcher.large != nullptr) {
    watcher.large->narrow(query);
    query.counts_previous = watcher.prev_kv && watcher.large->is_measured();
  }
  return query;
}

bool Watchers::shares_last_slice(const Watcher& watcher) const {
  if (last_slice_ == nullptr) {
    return false;
  }
  store::HistoryQuery query = query_of(watcher);
  query.max_events = last_slice_->query.max_events;
  query.changes = last_slice_->query.changes;
  query.max_listed = last_slice_->query.max_listed;
  return query == last_slice_->query;
}

std::shared_ptr<Watchers::Slice> Watchers::read_slice(Watcher& watcher) {
  if (shares_last_slice(watcher)) {
    context_.trace(service::TracePoint::slice_shared, watcher.id);
    return last_slice_;
  }
  const store::HistoryQuery query = query_of(watcher);
  store::HistoryPage page = context_.store->history(query, Callback<>::to<&Watchers::on_fetched>(this, watcher.id));
  watcher.changes = std::move(page.changes);
  if (page.pending) {
    wait_for_engine(watcher, query.max_bytes / 2);  // an estimate: the sizes of the records are unknown
    // Skip the revisions that were already searched without finding a matching event.
    watcher.next = std::max(watcher.next, page.next_revision);
    return nullptr;
  }
  const store::Revision next{page.next_revision, page.next_sub};
  QUORATE_ASSERT(next > query.from || next.main > context_.store->revision(), "a page of history makes progress",
                 watcher.next, next.main);
  last_slice_ = std::make_shared<Slice>(Slice{.key = watcher.key, .end = watcher.end, .query = query, .next = next});
  last_slice_->events.reserve(page.events.size());
  for (store::Event& event : page.events) {
    last_slice_->bytes += last_slice_->events.emplace_back(std::move(event)).bytes();
  }
  return last_slice_;
}

bool Watchers::fetch_previous(Watcher& watcher, Slice& slice) {
  store::Store& store = *context_.store;
  const std::int64_t compacted = slice.query.compacted.value_or(store.compact_revision());
  // Request all records at once, and then wait for the last one that is missing. It tends to arrive last.
  const bool requests = !std::exchange(slice.has_requested_previous, true);
  std::size_t bytes = slice.bytes + slice.events.size() * sizeof(SharedEvent);
  for (SharedEvent& event : slice.events) {
    bytes += event.event().previous_bytes;
    if (requests && wants(watcher, event.event())) {
      (void)event.fetch_previous(store, compacted, {});
    }
  }
  const auto ready = Callback<>::to<&Watchers::on_fetched>(this, watcher.id);
  for (SharedEvent& event : std::views::reverse(slice.events)) {
    if (wants(watcher, event.event()) && !event.fetch_previous(store, compacted, ready)) {
      wait_for_engine(watcher, bytes);
      return false;
    }
  }
  return true;
}

bool Watchers::encode(Watcher& watcher, Slice& slice) {
  if (watcher.prev_kv && !fetch_previous(watcher, slice)) {
    return false;
  }
  out_.clear();
  for (SharedEvent& event : slice.events) {
    if (wants(watcher, event.event())) {
      out_.push_back({&event.event(), watcher.prev_kv ? event.with_previous() : event.plain()});
    }
  }
  return true;
}

void Watchers::deliver(Watcher& watcher, Slice& slice) {
  if (!encode(watcher, slice)) {
    return;
  }
  watcher.next = slice.next.main;
  size_next_slice(watcher, slice);
  if (!out_.empty()) {
    send(watcher, context_.store->revision());
  }
}

void Watchers::deliver_large(Watcher& watcher, Slice& slice) {
  LargeRevision& large = *watcher.large;
  RevisionPart part;
  if (!large.is_measured()) {
    for (const SharedEvent& event : slice.events) {
      if (wants(watcher, event.event())) {
        large.measure(event.event(), event.encoded_size(watcher.prev_kv));
      }
    }
  } else if (!encode(watcher, slice)) {
    return;
  } else if (!out_.empty()) {
    part = large.make_part(out_, *context_.store);
  }
  large.advance(slice.next);
  if (large.is_done()) {
    ++watcher.next;
    end_large(watcher);
  } else if (large.has_sent()) {
    watcher.stream->sending = watcher.id;
  }
  if (part.is_first && part.is_last) {
    send(watcher, context_.store->revision());
  } else if (!part.events.empty()) {
    watcher.had_events = true;
    context_.kv_stats.events_sent += part.events.size();
    watcher.sink->on_part(watcher.id, context_.store->revision(), part);
  }
}

void Watchers::end_large(Watcher& watcher) {
  watcher.large.reset();
  if (watcher.stream->sending == watcher.id) {
    watcher.stream->sending = 0;
    on_sink_ready(*watcher.sink);
  }
}

void Watchers::wait_for_engine(Watcher& watcher, std::size_t bytes) {
  context_.trace(service::TracePoint::watcher_fetches, watcher.id);
  watcher.state = State::fetching;
  watcher.fetching_bytes = static_cast<std::uint32_t>(bytes);
  fetching_bytes_ += watcher.fetching_bytes;
}

void Watchers::end_fetch(Watcher& watcher) {
  if (watcher.state == State::fetching) {
    watcher.state = State::unsynced;
    fetching_bytes_ -= watcher.fetching_bytes;
    schedule_sync();
  }
}

/// The watcher goes first, so that it uses its records before other watchers fetch more.
void Watchers::on_fetched(std::uint64_t id) {
  if (Watcher* watcher = find(id); watcher != nullptr && watcher->state == State::fetching) {
    end_fetch(*watcher);
    if (!std::exchange(watcher->is_queued, true)) {
      queue_.push_front(id);
    }
    defer_sync();
  }
}

/// In a large store, each slice waits for the engine (prev_kv) and then for the sink. The timer would add a loop
/// iteration to both waits.
void Watchers::defer_sync() {
  if (!context_.is_stopped && !std::exchange(is_sync_deferred_, true)) {
    context_.loop.defer(Callback<>::to<&Watchers::run_deferred_sync>(this));
  }
}

void Watchers::run_deferred_sync(std::uint64_t) {
  is_sync_deferred_ = false;
  sync_timer_.cancel();
  sync_watchers(0);
}

// ---- progress notifications ---------------------------------------------------------------------------------

void Watchers::arm_progress(Stream& stream) {
  if (stream.interval == Duration()) {
    Hasher jitter;
    jitter.add(salt_of(context_));
    jitter.add(stream.number);
    stream.interval = progress_notify_interval(context_.settings.progress_interval, jitter.value());
  }
  stream.timer.arm(context_.clock.now() + stream.interval);
}

void Watchers::on_progress_timer(std::uint64_t number) {
  WatchSink* sink = sinks_.at(number);
  if (!touched_.empty()) {
    flush(0);  // deliver pending events first, so that the progress notification does not overtake them
  }
  const auto stream = streams_.find(sink);
  if (stream == streams_.end() || stream->second.number != number) {
    return;
  }
  arm_progress(stream->second);
  const std::vector<WatcherId> ids(stream->second.watchers.begin(), stream->second.watchers.end());
  const std::int64_t revision = context_.store->revision();
  for (const WatcherId id : ids) {
    Watcher* watcher = find(id);
    if (watcher == nullptr || !watcher->progress_notify) {
      continue;
    }
    const bool had_events = std::exchange(watcher->had_events, false);
    const bool is_due = watcher->is_synced() && is_progress_notify_due(had_events, watcher->next, revision);
    if (is_due && watcher->sink->can_take()) {
      watcher->sink->on_progress(id, revision);
    }
  }
}

}  // namespace quorate::etcd
