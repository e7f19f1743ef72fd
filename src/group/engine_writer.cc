#include "group/engine_writer.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"

namespace quorate::group {
namespace {

/// The number of parked replicas that each flush rechecks. A replica is parked (no longer polled) while it cannot
/// discard its log. It still needs rechecking, because other groups' writes may reduce the log space that it may keep.
constexpr std::size_t kUnparkedPerFlush = 256;

/// Returns how long to wait after a batch in which `entries` log entries changed `records` records. If many entries
/// change the same few records, a longer wait coalesces more writes, while the next batch hardly grows.
Duration interval_after(std::uint64_t entries, std::size_t records, Duration usual) {
  constexpr std::uint64_t kManyEntries = 256;
  constexpr std::uint64_t kEntriesPerRecord = 4;
  constexpr int kLonger = 5;
  return entries >= kManyEntries && entries >= kEntriesPerRecord * records ? kLonger * usual : usual;
}

}  // namespace

EngineWriter::EngineWriter(EngineWriterConfig config, env::Clock& clock, env::Loop& loop, env::RecordStore& records,
                           const wal::Log& log, TraceSink& traces, Callback<const Error&> failed)
    : config_(config),
      clock_(clock),
      records_(records),
      log_(log),
      traces_(traces),
      failed_(failed),
      write_interval_(config.write_interval),
      write_timer_(loop, Callback<>::to<&EngineWriter::on_write_due>(this)),
      flush_timer_(loop, Callback<>::to<&EngineWriter::on_flush_due>(this)),
      log_bytes_at_flush_(log.stats().bytes_written) {}

void EngineWriter::add(EngineClient& client, LogIndex recovered, bool may_park) {
  // The recovered records may not all be on disk yet, and a flush that is already running may not include them. So the
  // log may be discarded up to `recovered` only after the next flush.
  client.write_progress = {.written = recovered, .may_park = may_park};
  if (!recovered.is_none()) {
    wait_flush(client);
  }
}

void EngineWriter::remove(EngineClient& client) {
  QUORATE_ASSERT(round_.empty(), "a client is removed between two rounds", round_.size());
  if (client.write_progress.waits_write) {
    std::erase(to_write_, &client);
  }
  if (client.write_progress.waits_flush) {
    std::erase(to_flush_, &client);
  }
  parked_.erase(client.write_progress.parked_as);
}

void EngineWriter::unpark(EngineClient& client) {
  if (client.write_progress.parked_as != 0) {
    wait_flush(client);
  }
}

void EngineWriter::flush_soon(Callback<Status> done) {
  await_next_flush_.push_back(done);
  if (await_next_flush_.size() == 1) {
    arm_shared_flush();
  }
}

void EngineWriter::discard_soon() {
  while (!parked_.empty()) {
    wait_flush(*parked_.begin()->second);
  }
  arm_shared_flush();
}

void EngineWriter::arm_shared_flush() {
  if (flush_runs_ || stopped_) {
    return;
  }
  const Duration min = std::min(config_.shared_flush_interval, config_.flush_interval / 4);
  flush_timer_.arm(std::max(clock_.now() + config_.write_interval, flush_began_ + min));
}

void EngineWriter::on_applied(EngineClient& client) {
  if (client.write_progress.waits_write || stopped_) {
    return;
  }
  client.write_progress.waits_write = true;
  to_write_.push_back(&client);
  arm_write(write_interval_);
}

void EngineWriter::arm_write(Duration after) {
  if (!write_timer_.is_armed() && !stopped_) {
    write_timer_.arm(clock_.now() + after);
  }
}

void EngineWriter::arm_flush() {
  if (!flush_timer_.is_armed() && !flush_runs_ && !stopped_) {
    flush_timer_.arm(clock_.now() + config_.flush_interval);
  }
}

void EngineWriter::on_write_due(std::uint64_t) {
  if (records_.is_saturated()) {
    arm_write(config_.write_interval);
    return;
  }
  write();
  if (log_.stats().bytes_written - log_bytes_at_flush_ >= config_.flush_after_log_bytes ||
      entries_since_flush_ >= config_.flush_after_entries) {
    start_flush();
  }
}

void EngineWriter::write() {
  if (stopped_) {
    return;
  }
  env::RecordBatch batch;
  std::uint64_t entries = 0;
  bool has_more = false;
  QUORATE_ASSERT(round_.empty(), "one round at a time", round_.size());
  round_.swap(to_write_);
  for (EngineClient* client : round_) {
    const LogIndex limit = client->writable();
    if (limit > client->write_progress.written) {
      const std::size_t before = batch.ops.size();
      const LogIndex written_before = std::exchange(client->write_progress.written, client->collect(limit, batch));
      entries += client->write_progress.written.value() - written_before.value();
      const std::uint64_t additional = client->additional_writes();
      entries += additional - std::exchange(client->write_progress.additional_writes, additional);
      has_more = has_more || (client->write_progress.written < limit && batch.ops.size() > before);
      wait_flush(*client);
    }
    client->write_progress.waits_write = client->write_progress.written < client->collectable();
    if (client->write_progress.waits_write) {
      // Try this replica again later: its log is still being synced, or it has more records than one loop iteration may
      // write.
      to_write_.push_back(client);
    }
  }
  if (entries > 0) {
    entries_since_flush_ += entries;
    write_interval_ = interval_after(entries, batch.ops.size(), config_.write_interval);
  }
  if (!to_write_.empty()) {
    arm_write(has_more ? Duration() : write_interval_);
  }
  if (!batch.empty()) {
    traces_.trace({"group.engine_written", batch.ops.size(), 0});
    if (const Status written = records_.write(std::move(batch)); !written) {
      round_.clear();
      fail(written.error());
      return;
    }
  }
  for (EngineClient* client : round_) {
    client->on_written();
  }
  round_.clear();
}

void EngineWriter::wait_flush(EngineClient& client) {
  if (client.write_progress.parked_as != 0) {
    parked_.erase(std::exchange(client.write_progress.parked_as, 0));
  }
  if (!client.write_progress.waits_flush) {
    client.write_progress.waits_flush = true;
    to_flush_.push_back(&client);
  }
  arm_flush();
}

void EngineWriter::on_flush_due(std::uint64_t) {
  write();
  start_flush();
}

void EngineWriter::start_flush() {
  const bool is_idle = to_flush_.empty() && await_next_flush_.empty();
  if (stopped_ || flush_runs_ || is_idle) {
    return;
  }
  flush_timer_.cancel();
  await_this_flush_.swap(await_next_flush_);
  bool anything = !await_this_flush_.empty();
  for (EngineClient* client : to_flush_) {
    client->write_progress.flushing = client->write_progress.written;
    anything = anything || client->write_progress.written > client->write_progress.durable;
  }
  log_bytes_at_flush_ = log_.stats().bytes_written;
  entries_since_flush_ = 0;
  flush_runs_ = true;
  if (!anything) {
    // Nothing to flush. Still call on_flushed(), which retries discarding the log entries that were kept for a lagging
    // member.
    on_flushed(0, Status());
    return;
  }
  flush_began_ = clock_.now();
  records_.flush(Callback<Status>::to<&EngineWriter::on_records_flushed>(this));
}

void EngineWriter::on_records_flushed(std::uint64_t, Status flushed) {
  flush_times_.add(clock_.now() - flush_began_);
  for (std::size_t i = 0; i < kUnparkedPerFlush && !parked_.empty(); ++i) {
    wait_flush(*parked_.begin()->second);
  }
  on_flushed(0, std::move(flushed));
}

void EngineWriter::on_flushed(std::uint64_t, Status flushed) {
  QUORATE_ASSERT(flush_runs_, "each flush completes once");
  log_bytes_flushed_ = log_bytes_at_flush_;
  flush_runs_ = false;
  if (stopped_) {
    return;
  }
  if (!flushed) {
    fail(flushed.error());
    return;
  }
  traces_.trace({"group.engine_flushed", to_flush_.size(), 0});
  discard_logs();
  if (!await_next_flush_.empty()) {
    arm_shared_flush();
  } else if (!to_flush_.empty()) {
    arm_flush();
  }
  for (const Callback<Status>& done : std::exchange(await_this_flush_, {})) {
    if (!stopped_) {
      done(Status());
    }
  }
}

void EngineWriter::discard_logs() {
  QUORATE_ASSERT(round_.empty(), "one round at a time", round_.size());
  round_.swap(to_flush_);
  for (EngineClient* client : round_) {
    EngineClient::WriteProgress& write_progress = client->write_progress;
    write_progress.durable =
        write_progress.flushing > write_progress.durable ? write_progress.flushing : write_progress.durable;
    QUORATE_ASSERT(write_progress.parked_as == 0, "a parked client is not polled", write_progress.parked_as);
    const bool discarded = client->discard(write_progress.durable);
    write_progress.waits_flush =
        (!discarded && !write_progress.may_park) || write_progress.written > write_progress.durable;
    if (write_progress.waits_flush) {
      to_flush_.push_back(client);
    } else if (!discarded) {
      write_progress.parked_as = ++last_parked_;
      parked_.emplace(write_progress.parked_as, client);
    }
  }
  round_.clear();
}

void EngineWriter::fail(const Error& reason) {
  const Error copy = reason;  // NOLINT(performance-*): the calls below may destroy the original
  stop();
  failed_(copy);
}

void EngineWriter::stop() {
  stopped_ = true;
  write_timer_.cancel();
  flush_timer_.cancel();
}

}  // namespace quorate::group
