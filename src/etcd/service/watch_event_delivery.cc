#include "etcd/service/watch_event_delivery.h"

#include <algorithm>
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
  if (watcher.is_synced) {
    index_.remove(watcher.key.view(), watcher.end.view(), watcher.id);
  } else {
    --unsynced_count_;
  }
  const auto stream = streams_.find(watcher.sink);
  stream->second.watchers.erase(watcher.id);
  if (stream->second.watchers.empty()) {
    sinks_.erase(stream->second.number);
    streams_.erase(stream);
  }
  context_.set_local_readers(--count_);
  release_slice(watcher);
  free_.push_back(static_cast<std::uint32_t>(watcher.id & ((1U << kSlotBits) - 1)));
  watcher = Watcher{};
}

bool Watchers::all_synced(std::span<const WatcherId> watchers, std::int64_t& revision) const {
  revision = context_.store->revision();
  return std::ranges::all_of(watchers, [&](WatcherId id) {
    const Watcher* watcher = find(id);
    return watcher != nullptr && watcher->is_synced && watcher->first_hit == kNone && watcher->next <= revision + 1;
  });
}

void Watchers::on_sink_ready(WatchSink& sink) {
  const auto stream = streams_.find(&sink);
  if (stream == streams_.end()) {
    return;
  }
  // The first watcher that is served may fill the sink again and starve the others. So alternate which kind goes first:
  // watchers that replay history from before their creation, or watchers that have merely fallen behind.
  const bool are_replays_first = stream->second.are_replays_first = !stream->second.are_replays_first;
  std::vector<std::tuple<bool, std::int64_t, WatcherId>> order;
  for (const WatcherId id : stream->second.watchers) {
    if (const Watcher& watcher = *find(id); !watcher.is_synced && !watcher.is_fetching) {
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
}

// ---- synced watchers ----------------------------------------------------------------------------------------

bool Watchers::wants(const Watcher& watcher, const store::Event& event) const {
  return event.type == store::Event::Type::put ? !watcher.no_put : !watcher.no_delete;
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
    if (Watcher* watcher = find(id); watcher != nullptr && !watcher->is_synced) {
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
  events.clear();
  hits.clear();
  new_events_ = std::move(events);
  hits_ = std::move(hits);
  is_flushing_ = false;
}

void Watchers::flush_watcher(WatcherId id, std::vector<SharedEvent>& events, const std::vector<Hit>& hits) {
  Watcher* watcher = find(id);
  if (watcher == nullptr || watcher->first_hit == kNone) {
    return;  // the watcher was cancelled or became unsynced after the events were applied
  }
  const std::uint32_t first = std::exchange(watcher->first_hit, kNone);
  watcher->last_hit = kNone;
  const std::int64_t from = events[hits[first].event].event().mod_revision;
  if (!watcher->sink->can_take()) {
    context_.trace(service::TracePoint::watcher_sink_full, id);
    become_unsynced(*watcher, from);
    return;
  }
  out_.clear();
  for (std::uint32_t at = first; at != kNone; at = hits[at].next) {
    SharedEvent& event = events[hits[at].event];
    if (watcher->prev_kv && !event.fetch_previous(*context_.store, Callback<>::to<&Watchers::on_fetched>(this, id))) {
      context_.trace(service::TracePoint::watcher_fetches, id);
      become_unsynced(*watcher, from);
      watcher->is_fetching = true;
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
  watcher.is_synced = false;
  watcher.first_hit = kNone;
  watcher.last_hit = kNone;
  watcher.next = next;
  watcher.slice_events = std::min<std::uint16_t>(watcher.slice_events, kFirstSlice);
  ++unsynced_count_;
}

void Watchers::resync_all() {
  context_.trace(service::TracePoint::watchers_resynced, count_);
  for (Watcher& watcher : slots_) {
    if (watcher.id != 0 && watcher.is_synced) {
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
  watcher.is_synced = true;
  watcher.unsynced_siblings = 1;
  watcher.slice.reset();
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
  std::size_t slices = 0;
  std::size_t left = queue_.size();
  for (; left > 0 && slices < kSlicesPerIteration; --left) {
    Watcher* watcher = find(queue_.front());
    queue_.pop_front();
    if (watcher == nullptr) {
      continue;
    }
    watcher->is_queued = false;
    if (watcher->is_synced || watcher->is_fetching || !watcher->sink->can_take()) {
      continue;  // if the watcher is blocked, on_sink_ready() or on_fetched() queues it again
    }
    if (growing_ != 0 && watcher->next >= growing_) {
      late_.push_back(watcher->id);
      continue;
    }
    const bool is_shared = last_slice_ != nullptr && last_slice_->from == watcher->next &&
                           last_slice_->key == watcher->key && last_slice_->end == watcher->end;
    const bool is_large = watcher->slice != nullptr && watcher->slice->events.size() > kManyEvents;
    slices += is_large ? kSlicesPerIteration : is_shared ? 0 : 1;
    serve_slice(*watcher);
  }
  last_slice_.reset();
  unqueue_blocked(left);
  free_events();
  if (!queue_.empty() || !released_.empty()) {
    schedule_sync();
  }
}

void Watchers::release_slice(Watcher& watcher) {
  if (std::shared_ptr<Slice> slice = std::move(watcher.slice); slice != nullptr && slice->events.size() > kManyEvents) {
    released_.push_back(std::move(slice));
    schedule_sync();
  }
}

/// Incrementally frees the large slices of history that watchers no longer need. Each call frees more events than one
/// catch-up step reads, so the slices cannot pile up.
void Watchers::free_events() {
  if (released_.empty()) {
    return;
  }
  std::deque<SharedEvent>& events = released_.back()->events;
  const bool is_shared = released_.back().use_count() > 1;
  for (std::size_t left = 2 * kManyEvents; left > 0 && !events.empty() && !is_shared; --left) {
    events.pop_back();
  }
  if (events.empty() || is_shared) {
    released_.pop_back();
  }
}

bool Watchers::prepare_previous(Watcher& watcher) {
  Slice& slice = *watcher.slice;
  if (!watcher.prev_kv || slice.events.size() <= kManyEvents || slice.with_previous == slice.events.size()) {
    return true;
  }
  const std::size_t end = std::min(slice.events.size(), slice.with_previous + kLargestSlice);
  std::size_t bytes = 0;
  for (std::size_t i = slice.with_previous; i < end && bytes < kLargeSliceBytes; ++i) {
    // After the first missing record, the remaining ones are only prefetched.
    const auto ready = watcher.is_fetching ? Callback<>() : Callback<>::to<&Watchers::on_fetched>(this, watcher.id);
    if (slice.events[i].fetch_previous(*context_.store, ready)) {
      bytes += slice.events[i].with_previous().size();
      slice.with_previous += watcher.is_fetching ? 0 : 1;
    } else {
      watcher.is_fetching = true;
    }
  }
  if (!watcher.is_fetching) {
    queue(watcher);
  }
  return false;
}

/// Removes from the queue the watchers whose sink (client stream) is full. This is for fairness: if they stayed queued,
/// a watcher that was just served would always remain ahead of the watchers that on_sink_ready() queues later.
void Watchers::unqueue_blocked(std::size_t from) {
  const auto is_blocked = [this](WatcherId id) {
    Watcher* watcher = find(id);
    if (watcher != nullptr) {
      watcher->is_queued = watcher->sink->can_take();
    }
    return watcher != nullptr && !watcher->is_queued;
  };
  queue_.erase(std::remove_if(queue_.begin() + static_cast<std::ptrdiff_t>(from), queue_.end(), is_blocked),
               queue_.end());
}

void Watchers::serve_slice(Watcher& watcher) {
  const WatcherId id = watcher.id;
  if (watcher.slice == nullptr) {
    if (watcher.next < context_.store->compact_revision()) {
      end_compacted(watcher);
      return;
    }
    watcher.slice = read_slice(watcher);
    if (watcher.slice == nullptr) {
      return;
    }
  } else if (watcher.slice->next_sub > 0) {
    if (watcher.slice->next < context_.store->compact_revision()) {
      end_compacted(watcher);
      return;
    }
    if (!extend_slice(watcher)) {
      return;
    }
  }
  if (watcher.slice->next_sub > 0) {
    queue(watcher);
    return;
  }
  if (!prepare_previous(watcher)) {
    return;
  }
  const std::shared_ptr<Slice> slice = watcher.slice;
  watcher.served_at = ++serving_order_;
  const std::int64_t next = deliver(watcher, *slice);
  if (find(id) == nullptr) {
    return;  // the sink cancelled the watcher
  }
  watcher.next = next;
  if (watcher.is_fetching) {
    return;
  }
  release_slice(watcher);
  size_next_slice(watcher, *slice);
  if (watcher.next > context_.store->revision() && growing_ == 0) {
    context_.trace(service::TracePoint::watcher_caught_up, id);
    become_synced(watcher);
  } else {
    queue(watcher);
  }
}

/// Sets how many past events the watcher reads in its next slice. If a stream has many unsynced watchers, each gets
/// small slices, so that none of them waits long.
void Watchers::size_next_slice(Watcher& watcher, const Slice& last) {
  const std::size_t large = kLargeSliceBytes / watcher.unsynced_siblings;
  std::size_t events = watcher.slice_events;
  if (last.bytes > large) {
    events = std::min(events, last.events.size()) / (last.bytes / large + 1);
  } else if (last.bytes < kSmallSliceBytes / watcher.unsynced_siblings) {
    events *= 2;
  }
  watcher.slice_events = static_cast<std::uint16_t>(std::clamp<std::size_t>(events, 1, kLargestSlice));
}

std::shared_ptr<Watchers::Slice> Watchers::read_slice(Watcher& watcher) {
  if (last_slice_ != nullptr && last_slice_->from == watcher.next && last_slice_->key == watcher.key &&
      last_slice_->end == watcher.end) {
    context_.trace(service::TracePoint::slice_shared, watcher.id);
    return last_slice_;
  }
  store::HistoryPage page =
      context_.store->history({watcher.next, 0}, watcher.key.view(), watcher.end.view(), watcher.slice_events,
                              Callback<>::to<&Watchers::on_fetched>(this, watcher.id));
  if (page.pending) {
    context_.trace(service::TracePoint::watcher_fetches, watcher.id);
    watcher.is_fetching = true;
    // Skip the revisions that were already searched without finding a matching event.
    watcher.next = std::max(watcher.next, page.next_revision);
    return nullptr;
  }
  QUORATE_ASSERT(
      page.next_revision > watcher.next || page.next_sub > 0 || page.next_revision > context_.store->revision(),
      "a page of history makes progress", watcher.next, page.next_revision);
  auto slice = std::make_shared<Slice>();
  slice->key = watcher.key;
  slice->end = watcher.end;
  slice->from = watcher.next;
  add_page(*slice, std::move(page));
  if (slice->next_sub == 0) {
    last_slice_ = slice;
  }
  return slice;
}

void Watchers::add_page(Slice& slice, store::HistoryPage page) {
  slice.next = page.next_revision;
  slice.next_sub = page.next_sub;
  for (store::Event& event : page.events) {
    slice.events.emplace_back(std::move(event));
    slice.bytes += slice.events.back().bytes();
    if (slice.next_sub > 0) {
      (void)slice.events.back().plain();  // encodes it now, to spread the cost of a very large revision
    }
  }
}

bool Watchers::extend_slice(Watcher& watcher) {
  Slice& slice = *watcher.slice;
  store::HistoryPage page =
      context_.store->history({slice.next, slice.next_sub}, watcher.key.view(), watcher.end.view(), kLargestSlice,
                              Callback<>::to<&Watchers::on_fetched>(this, watcher.id));
  if (page.pending) {
    context_.trace(service::TracePoint::watcher_fetches, watcher.id);
    watcher.is_fetching = true;
    return false;
  }
  add_page(slice, std::move(page));
  return true;
}

std::int64_t Watchers::deliver(Watcher& watcher, Slice& slice) {
  const WatcherId id = watcher.id;
  std::int64_t next = slice.next;
  out_.clear();
  for (SharedEvent& event : slice.events) {
    if (event.event().mod_revision < watcher.next || !wants(watcher, event.event())) {
      continue;
    }
    if (watcher.prev_kv && !event.fetch_previous(*context_.store, Callback<>::to<&Watchers::on_fetched>(this, id))) {
      context_.trace(service::TracePoint::watcher_fetches, id);
      watcher.is_fetching = true;
      next = event.event().mod_revision;  // only whole revisions are delivered; this one must wait
      break;
    }
    out_.push_back({&event.event(), watcher.prev_kv ? event.with_previous() : event.plain()});
  }
  while (!out_.empty() && out_.back().event->mod_revision >= next) {
    out_.pop_back();
  }
  if (!out_.empty()) {
    send(watcher, context_.store->revision());
  }
  // Drop these references, so that the Slice is the last owner of its events and can free them incrementally.
  out_.clear();
  return next;
}

void Watchers::on_fetched(std::uint64_t id) {
  if (Watcher* watcher = find(id); watcher != nullptr && watcher->is_fetching) {
    watcher->is_fetching = false;
    queue(*watcher);
  }
}

void Watchers::end_compacted(Watcher& watcher) {
  const WatcherId id = watcher.id;
  WatchSink* sink = watcher.sink;
  context_.trace(service::TracePoint::watcher_compacted, id);
  remove(watcher);
  sink->on_compacted(id, context_.store->compact_revision());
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
    const bool is_due = watcher->is_synced && is_progress_notify_due(had_events, watcher->next, revision);
    if (is_due && watcher->sink->can_take()) {
      watcher->sink->on_progress(id, revision);
    }
  }
}

}  // namespace quorate::etcd
