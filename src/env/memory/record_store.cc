#include "env/memory/record_store.h"

#include <algorithm>

#include "base/assert.h"

namespace quorate::env {
namespace {
constexpr std::size_t kMaxFetchedKeys = 1024;
}  // namespace

Instant MemoryRecordStore::end_of_read() {
  return std::max(clock_.now(), behaviour.reads_hang_until) + up_to(behaviour.lookup_delay);
}

Lookup MemoryRecordStore::get(ByteView key, Callback<> ready) {
  QUORATE_ASSERT(static_cast<bool>(ready), "a lookup may be pending: it needs a callback");
  if (const auto warm = fetched_.find(key); warm != fetched_.end()) {
    fetched_.erase(warm);
  } else if (happens(behaviour.pending_per_million)) {
    const std::uint64_t token = ++last_token_;
    fetches_.try_emplace(token, Fetch{std::string(key), ready}, loop_, end_of_read(),
                         Callback<>::to<&MemoryRecordStore::on_fetched>(this, token));
    return {Lookup::State::pending, {}};
  }
  if (std::optional<Buffer> value = records_.find(key)) {
    return {Lookup::State::value, std::move(*value)};
  }
  return {Lookup::State::absent, {}};
}

void MemoryRecordStore::on_fetched(std::uint64_t token) {
  auto node = fetches_.extract(token);
  QUORATE_ASSERT(!node.empty(), "a fetch ends once", token);
  if (fetched_.size() >= kMaxFetchedKeys) {
    // Drop a fetched key that was never looked up again. A later lookup of it must wait for a new fetch.
    fetched_.erase(fetched_.begin());
  }
  fetched_.insert(std::move(node.mapped().key));
  node.mapped().ready();
}

/// Returns a copy, like an engine on disk, so that tests see the memory that a reader holds.
Result<std::optional<Buffer>> MemoryRecordStore::get_blocking(ByteView key) {
  return records_.find(key).transform([](const Buffer& value) { return Buffer::copy_of(value.view()); });
}

std::unique_ptr<RecordCursor> MemoryRecordStore::scan(ByteView from, ByteView to) { return records_.scan(from, to); }

std::unique_ptr<RecordCursor> MemoryRecordStore::select(Selection selection) {
  // Cache misses are simulated only for selections with fills_cache set. Other selections draw no random number, so
  // inspecting the records does not change the course of a simulation.
  const bool must_wait = selection.fills_cache && happens(behaviour.pending_per_million);
  return records_.select(std::move(selection), must_wait ? entropy_.between(0, 2) : UINT64_MAX);
}

void MemoryRecordStore::read_page_async(std::shared_ptr<RecordCursor> cursor, std::size_t max_bytes,
                                        Callback<Result<RecordPage>> done) {
  const std::uint64_t token = ++last_token_;
  page_reads_.try_emplace(token, PageRead{std::move(cursor), max_bytes, done}, loop_, end_of_read(),
                          Callback<>::to<&MemoryRecordStore::on_page_due>(this, token));
}

void MemoryRecordStore::on_page_due(std::uint64_t token) {
  auto node = page_reads_.extract(token);
  QUORATE_ASSERT(!node.empty(), "a page is read only once", token);
  node.mapped().done(read_page(*node.mapped().cursor, node.mapped().max_bytes));
}

Status MemoryRecordStore::write(RecordBatch batch) {
  records_.apply(batch);
  return {};
}

void MemoryRecordStore::flush(Callback<Status> done) {
  ++counters.flushes;
  Instant due = std::max(clock_.now(), behaviour.flushes_hang_until) + up_to(behaviour.flush_delay);
  if (!flushes_.empty()) {
    due = std::max(due, flushes_.rbegin()->second.timer.deadline());  // flushes complete in order
  }
  const std::uint64_t token = ++last_token_;
  flushes_.try_emplace(token, Flush{records_.applied(), done}, loop_, due,
                       Callback<>::to<&MemoryRecordStore::on_flushed>(this, token));
}

void MemoryRecordStore::on_flushed(std::uint64_t token) {
  auto node = flushes_.extract(token);
  QUORATE_ASSERT(!node.empty(), "a flush ends once", token);
  if (happens(behaviour.fail_flushes_per_million)) {
    node.mapped().done(fail(ErrorCode::io, "the engine could not flush: simulated I/O error"));
    return;
  }
  records_.set_flushed(std::max(node.mapped().batches, records_.applied() - records_.unflushed()));
  node.mapped().done(Status{});
}

void MemoryRecordStore::drain(Callback<> done) {
  drains_.push_back({last_token_, done});
  if (!drain_timer_.is_armed()) {
    drain_timer_.arm(clock_.now());
  }
}

void MemoryRecordStore::end_drains(std::uint64_t) {
  constexpr Duration kPollInterval = std::chrono::milliseconds(1);
  const auto oldest_of = [](const auto& calls) { return calls.empty() ? UINT64_MAX : calls.begin()->first; };
  const std::uint64_t oldest = std::min({oldest_of(fetches_), oldest_of(page_reads_), oldest_of(flushes_)});
  std::vector<Callback<>> due;
  std::erase_if(drains_, [&](const Drain& drain) {
    if (drain.last_token < oldest) {
      due.push_back(drain.done);
    }
    return drain.last_token < oldest;
  });
  if (!drains_.empty()) {
    drain_timer_.arm(clock_.now() + kPollInterval);
  }
  for (const Callback<>& done : due) {
    done();
  }
}

}  // namespace quorate::env
