#include "wal/write_ahead_log.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "codec/crc32c.h"

namespace quorate::wal {
namespace {

/// A batch takes at most 1/4 of a segment, so that little space is wasted at a segment's end.
constexpr std::uint64_t kBatchesPerSegment = 4;
/// If less than 1/16 of a segment is free after a batch, that batch also closes the segment. This saves a write.
constexpr std::uint64_t kNearlyFull = 16;
/// The live records of the oldest segment are moved if they fill at most 1/8 of a segment.
constexpr std::uint64_t kFewRecords = 8;
/// The oldest segment's live records are also moved to the tail once the log's wasted space is 24 times their size.
/// They fill at most one segment, so the log wastes at most 24 segments.
constexpr std::uint64_t kMaxWasted = 24;
/// If a segment's live records (such as an idle group's vote) fill at most 1/256 of it, they are moved early: one
/// segment before the log reaches LogOptions::rewrite_from_segments.
constexpr std::uint64_t kVeryFewRecords = 256;
/// Records are moved in frames of at most 1/4 of a batch, so that other writes do not wait long.
constexpr std::uint64_t kMovesPerBatch = 4;
/// The memory of a written batch is reused for a later batch, unless it is larger than this.
constexpr std::size_t kKeptMemory = 1U << 20;
/// The number of written batches kept for reuse. Two suffice: under load one batch is being written while the next is
/// being filled.
constexpr std::size_t kKeptBatches = 2;
/// verify() reads this many bytes at a time, and then pauses.
constexpr std::size_t kVerifiedAtOnce = 256U << 10;
constexpr Duration kVerifyPause = std::chrono::milliseconds(10);
constexpr Duration kPurgeStep = std::chrono::milliseconds(10);

std::uint64_t position_after(const SegmentFile& segment) { return (segment.header.sequence << 32) + segment.end; }

/// Limits the read to its first payload if it would cross an unreadable block. Recovery has marked the payloads in such
/// a block as damaged, so it can only lie between the planned ones.
void avoid_unreadable(FetchPlan& plan, const SegmentFile& segment) {
  if (segment.unreadable.overlap(plan.offset, plan.offset + plan.size)) {
    plan.items.resize(1);
    plan.offset += std::exchange(plan.items.front().offset, 0);
    plan.size = plan.items.front().size;
  }
}

}  // namespace

WriteAheadLog::WriteAheadLog(env::FileSystem& files, env::Loop& loop, env::Clock& clock, std::string directory,
                             LogOptions options)
    : loop_(loop),
      clock_(clock),
      options_(options),
      batch_bytes_(std::min(options.max_batch_bytes, options.segment_bytes / kBatchesPerSegment)),
      index_(liveness_, options.cache_bytes),
      segments_(files, std::move(directory), options_,
                Callback<Status>::to<&WriteAheadLog::on_segments_changed>(this)) {}

Status WriteAheadLog::recover(env::FileSystem& files, env::Entropy& entropy, const std::string& directory,
                              Recovery& recovery) {
  const Result<LogTail> tail = recover_log(files, entropy, directory, options_, segments_, liveness_, index_, recovery);
  if (!tail.has_value()) {
    return std::unexpected(tail.error());
  }
  first_live_ = tail->first_live;
  kept_from_ = tail->kept_from;
  uncertain_ = tail->uncertain;
  pinned_from_ = tail->first_damaged == 0 ? kNoSegment : tail->first_damaged;
  durable_serial_ = liveness_.last_serial();
  durable_position_ = position_after(segments_.active());
  index_.evict(durable_serial_);
  segments_.prepare(kept_from_);
  stats_.live_segments = segments_.live_count();
  stats_.live_records = liveness_.live_records();
  stats_.groups_with_entries = index_.groups_with_entries();
  if (recovery.frames != 0) {
    // Write a mark (an empty batch) later, which proves to the next recovery that the recovered frames were durable.
    marked_ = false;
    note_activity();
  }
  return {};
}

void WriteAheadLog::set_events(LogEvents* events) {
  events_ = events;
  if (failure_.has_value()) {
    loop_.defer(Callback<>::to<&WriteAheadLog::on_report_failure>(this));
  }
}

// ---- writing --------------------------------------------------------------------------------------------

void WriteAheadLog::append(GroupId group, WriteSeq write_seq, std::vector<LogOp>&& ops) {
  if (failure_.has_value()) {
    return;  // the log has failed
  }
  std::uint64_t bytes = kFrameHeadBytes;
  Generation generation = index_.generation_of(group);
  for (LogOp& op : ops) {
    if (op.kind == LogOp::Kind::discard_below && op.generation.is_none()) {
      // Record the current generation again, so that the frame of the last reset_to is no longer needed.
      op.generation = generation;
    } else if (op.kind == LogOp::Kind::discard_below || op.kind == LogOp::Kind::reset_to ||
               op.kind == LogOp::Kind::restore_base) {
      generation = op.generation;
    }
    if (op.kind == LogOp::Kind::discard_below && stats_.live_segments > 2ULL * options_.rewrite_from_segments) {
      // A few old records must not keep a long log until the next segment begins, which on a full disk is never.
      move_budget_ = options_.segment_bytes / kBatchesPerSegment;
    }
    bytes += op.entry.payload.size() + op.blob.size() + op.key.size() + 32;
  }
  if (!ops.empty() && ops.front().kind == LogOp::Kind::remove_group) {
    end_fetches(group);
  }
  LogBatch& batch = open_batch(bytes);
  const std::uint64_t serial = liveness_.new_frame();
  const std::uint64_t before = batch.frame_bytes();
  index_.apply(group, ops, serial, batch.add(group, write_seq, serial, ops));
  unsynced_bytes_ += batch.frame_bytes() - before;
  ++stats_.frames;
  stats_.groups_with_entries = index_.groups_with_entries();
  schedule();
}

/// Returns the batch to which a frame of about `more_bytes` is added. Starts a new batch if the current one is full.
LogBatch& WriteAheadLog::open_batch(std::uint64_t more_bytes) {
  const bool is_full =
      !queue_.empty() && queue_.back().has_frames() && queue_.back().frame_bytes() + more_bytes > batch_bytes_;
  if (queue_.empty() || is_full) {
    begin_batch();
  }
  return queue_.back();
}

void WriteAheadLog::begin_batch() {
  if (!queue_.empty()) {
    seal_newest();
  }
  queue_.emplace_back();
  if (!unused_.empty()) {
    queue_.back() = std::move(unused_.back());
    unused_.pop_back();
  }
}

void WriteAheadLog::end_batch_of(std::uint64_t frame) {
  if (!queue_.empty() && queue_.back().has_frames() && queue_.back().frames().front().serial <= frame) {
    begin_batch();
  }
}

/// Records in the newest batch's end frame which segments are still live. Call it before any frame of a later batch is
/// applied.
void WriteAheadLog::seal_newest() {
  const std::uint64_t needed = std::min(liveness_.first_needed(), pinned_from_);
  queue_.back().set_end({.first_live = std::max(needed, first_live_), .uncertain_tail = uncertain_});
}

void WriteAheadLog::schedule(bool gives_way) {
  if (!scheduled_) {
    scheduled_ = true;
    loop_.defer(Callback<>::to<&WriteAheadLog::on_iteration_end>(this, gives_way ? 1 : 0));
  }
}

/// Starts the disk write. If `gives_way` is set, it first lets this loop iteration's messages go out, because the
/// followers' disks take longer to reach than the local one (Ongaro's thesis, section 10.2.1).
void WriteAheadLog::on_iteration_end(std::uint64_t gives_way) {
  if (gives_way != 0) {
    loop_.defer(Callback<>::to<&WriteAheadLog::on_iteration_end>(this, 0));
    return;
  }
  scheduled_ = false;
  try_write();
}

bool WriteAheadLog::fits(std::uint64_t bytes) {
  const SegmentFile& active = segments_.active();
  return active.end + bytes + 2 * kEndRoom <= active.size;  // the second kEndRoom is for closing the segment
}

void WriteAheadLog::try_write() {
  if (failure_.has_value() || writing_ != nullptr || queue_.empty()) {
    return;
  }
  const bool segment_empty = segments_.active().end == kSegmentHeaderBytes;
  if (!fits(queue_.front().frame_bytes()) && !segment_empty) {
    if (!segments_.next_ready()) {
      waiting_ = true;  // on_segments_changed() resumes writing
      segments_.prepare(kept_from_, true);
      return;
    }
    LogBatch closing;
    closing.set_end({.first_live = first_live_, .uncertain_tail = uncertain_});
    start_write(std::move(closing), FrameKind::segment_end);
    return;
  }
  if (queue_.size() == 1) {
    seal_newest();
  }
  LogBatch batch = std::move(queue_.front());
  queue_.pop_front();
  const std::uint64_t size = segments_.active().size;
  const bool nearly_full = !fits(batch.frame_bytes() + size / kNearlyFull);
  const bool closes_segment =
      (nearly_full || segments_.is_retired(segments_.active().header.sequence)) && segments_.next_ready();
  start_write(std::move(batch), closes_segment ? FrameKind::segment_end : FrameKind::batch_end);
}

void WriteAheadLog::start_write(LogBatch batch, FrameKind end_kind) {
  SegmentFile& active = segments_.active();
  batch.place({active.header.log_id, active.header.sequence}, active.end, end_kind);
  if (batch.has_frames()) {
    liveness_.append_up_to(batch.last_serial());
  }
  for (const LogBatch::PutRef& put : batch.puts()) {
    index_.place(put.group, put.index, put.serial, static_cast<std::uint32_t>(batch.start() + put.offset));
  }
  active.end = batch.end_offset();
  writing_ = std::make_unique<LogBatch>(std::move(batch));
  stats_.writing_since = clock_.now();
  active.file->write_durably(writing_->start(), writing_->parts(),
                             Callback<Status>::to<&WriteAheadLog::on_written>(this));
}

void WriteAheadLog::on_written(std::uint64_t, Status status) {
  if (failure_.has_value()) {
    return;
  }
  if (!status.has_value()) {
    fail_log(status.error());
    return;
  }
  const std::unique_ptr<LogBatch> batch = std::move(writing_);
  ++stats_.syncs;
  stats_.write_time += clock_.now() - *std::exchange(stats_.writing_since, std::nullopt);
  stats_.bytes_written += batch->written_bytes();
  for (const LogBatch::FrameRef& frame : batch->frames()) {
    unsynced_bytes_ -= frame.size;
  }
  if (batch->has_frames()) {
    durable_serial_ = batch->last_serial();
    durable_position_ = position_after(segments_.active());
    index_.evict(durable_serial_);
  }
  // A "mark" is a batch without frames, written only to prove that the previous batch is durable. A mark does not need
  // such a proof itself, unless `uncertain_` has changed.
  marked_ = !batch->has_frames() && batch->end().uncertain_tail == uncertain_;
  if (batch->end_kind() == FrameKind::segment_end) {
    segments_.activate_next();
    liveness_.open_segment(segments_.active().header.sequence);
    move_budget_ = options_.segment_bytes / kBatchesPerSegment;
  }
  moved_ = 0;
  move_old_records();
  release_segments();
  first_live_ = std::max(first_live_, batch->end().first_live);
  if (!queue_.empty()) {
    schedule(false);  // the disk is idle now: write without deferring
  }
  note_activity();
  confirm(*batch);
  if (batch->memory_bytes() <= kKeptMemory && unused_.size() < kKeptBatches) {
    batch->clear();
    unused_.push_back(std::move(*batch));
  }
}

void WriteAheadLog::confirm(const LogBatch& batch) {
  if (events_ == nullptr) {
    return;
  }
  const std::vector<LogBatch::FrameRef>& frames = batch.frames();
  for (std::size_t i = 0; i < frames.size(); ++i) {
    const bool last_of_run =
        i + 1 == frames.size() || frames[i + 1].group != frames[i].group || frames[i + 1].write_seq.is_none();
    if (!frames[i].write_seq.is_none() && last_of_run) {
      events_->on_durable(frames[i].group, frames[i].write_seq);
    }
  }
}

void WriteAheadLog::fail_log(const Error& error) {
  if (failure_.has_value()) {
    return;
  }
  failure_ = error;
  quiet_timer_.cancel();
  end_purge(std::unexpected(error));
  on_report_failure(0);
}

void WriteAheadLog::on_report_failure(std::uint64_t) {
  if (events_ != nullptr) {
    events_->on_log_failed(*failure_);
  }
}

void WriteAheadLog::on_segments_changed(std::uint64_t, Status status) {
  if (!status.has_value()) {
    end_purge(status);  // first, so that the retired files can be reused again
  }
  const bool lacks_segment = !status.has_value() && waiting_ && !segments_.header_failed();
  if (lacks_segment && kept_from_ < first_live_) {
    release_segments();  // the disk is full: recycle obsolete segments earlier than usual instead of stopping
    segments_.prepare(kept_from_, true);
    return;
  }
  // Failing to prepare the next segment, as on a full disk, is not fatal while the active segment has space: an old
  // segment may become reusable before that space runs out.
  if (!status.has_value() && (waiting_ || segments_.header_failed())) {
    fail_log(status.error());
  } else if (status.has_value() && waiting_) {
    waiting_ = false;
    schedule();
  }
}

// ---- idle marks -------------------------------------------------------------------------------------------

void WriteAheadLog::note_activity() {
  last_activity_ = clock_.now();
  if (!marked_ && !quiet_timer_.is_armed()) {
    quiet_timer_.arm(last_activity_ + options_.idle_mark_after);
  }
}

/// Writes a mark (an empty batch that proves the previous batch durable) once the log has been idle long enough. If
/// there was activity since the timer was armed, the timer is just re-armed for the remaining time, so individual
/// writes need not reset it.
void WriteAheadLog::on_quiet(std::uint64_t) {
  const bool has_pending_write = writing_ != nullptr || !queue_.empty();
  if (failure_.has_value() || marked_ || has_pending_write) {
    return;  // if a write is pending, its completion arms the timer again
  }
  const Instant due = last_activity_ + options_.idle_mark_after;
  if (clock_.now() < due) {
    quiet_timer_.arm(due);
    return;
  }
  queue_.emplace_back();
  try_write();
}

void WriteAheadLog::probe_disk() {
  const bool is_damaged = uncertain_ || pinned_from_ != kNoSegment;  // such a log stays as it is until its repair
  if (!failure_.has_value() && !is_damaged && writing_ == nullptr && queue_.empty()) {
    queue_.emplace_back();
    try_write();
  }
}

void WriteAheadLog::tail_settled() {
  if (!uncertain_) {
    return;
  }
  uncertain_ = false;
  // Force a mark (a batch with only an end frame), so that the disk records that the tail is no longer uncertain even
  // if nothing else is written.
  marked_ = false;
  note_activity();
}

// ---- reading ----------------------------------------------------------------------------------------------

std::optional<Term> WriteAheadLog::term_of(GroupId group, LogIndex index) const { return index_.term_of(group, index); }

bool WriteAheadLog::cached(GroupId group, LogIndex first, LogIndex last, std::size_t max_bytes,
                           std::vector<LogEntry>& out) const {
  return index_.cached(group, first, last, max_bytes, out);
}

bool WriteAheadLog::is_payload_of(GroupId group, EntryId id, ByteView payload) const {
  return index_.is_payload_of(group, id, payload);
}

void WriteAheadLog::fetch(GroupId group, LogIndex first, LogIndex last, std::size_t max_bytes, Callback<Status> done) {
  start_fetch(group, index_.plan_fetch(group, first, last, max_bytes), done);
}

void WriteAheadLog::start_fetch(GroupId group, FetchPlan plan, Callback<Status> done) {
  const std::uint64_t token = ++last_fetch_;
  const auto callback = Callback<Result<Buffer>>::to<&WriteAheadLog::on_fetched>(this, token);
  SegmentFile* segment = plan.items.empty() ? nullptr : segments_.find(plan.sequence);
  if (segment != nullptr) {
    avoid_unreadable(plan, *segment);
  }
  const std::uint64_t offset = plan.offset;
  const auto size = static_cast<std::size_t>(plan.size);
  fetches_.emplace(token, Fetch{group, std::move(plan), done});
  if (segment == nullptr) {
    loop_.arm(clock_.now(), Callback<>::to<&WriteAheadLog::on_nothing_to_fetch>(this, token));
    return;
  }
  ++segment->reads;
  segment->file->read_async(offset, size, callback);
}

/// Completes the group's pending fetches without waiting for their disk reads, which cannot be canceled.
void WriteAheadLog::end_fetches(GroupId group) {
  std::vector<Callback<Status>> callers;
  for (auto& [token, fetch] : fetches_) {
    if (fetch.group == group && fetch.done) {
      callers.push_back(std::exchange(fetch.done, Callback<Status>::to<&WriteAheadLog::on_unwanted>(this)));
    }
  }
  for (const Callback<Status>& done : callers) {
    start_fetch(group, {}, done);
  }
}

void WriteAheadLog::on_nothing_to_fetch(std::uint64_t token) {
  auto node = fetches_.extract(token);
  const Fetch& fetch = node.mapped();
  if (fetch.plan.damaged) {
    fetch.done(fail(ErrorCode::corrupt,
                    "The write-ahead log is damaged: an entry's payload had a wrong checksum "
                    "when the log was opened"));
  } else {
    fetch.done(Status{});
  }
}

void WriteAheadLog::on_fetched(std::uint64_t token, Result<Buffer> bytes) {
  auto node = fetches_.extract(token);
  QUORATE_ASSERT(!node.empty(), "a read ends once", token);
  const Fetch& fetch = node.mapped();
  if (SegmentFile* segment = segments_.find(fetch.plan.sequence)) {
    --segment->reads;
  }
  if (fetch.done) {
    // Evict before install(), or the payloads just read could be evicted before the caller sees them. A fetch without
    // a callback skips this, because its payloads are moved immediately.
    index_.evict(durable_serial_);
  }
  const Status status = install(fetch, bytes);
  if (fetch.done) {
    fetch.done(status);
    return;
  }
  moving_ = false;
  if (status.has_value()) {
    move_old_records();
  } else if (status.error().code == ErrorCode::corrupt) {
    fail_log(status.error());  // recovery handles the damage after a restart
  } else {
    move_budget_ = 0;  // stop moving records, and retry when the next segment begins
    end_purge(status);
  }
}

Status WriteAheadLog::install(const Fetch& fetch, const Result<Buffer>& bytes) {
  QUORATE_TRY(check(fetch.plan, bytes));
  for (const FetchPlan::Item& item : fetch.plan.items) {
    const ByteView all = bytes->view();
    const ByteView payload = all.substr(std::min<std::size_t>(item.offset, all.size()), item.size);
    index_.install(fetch.group, item.index, item.serial, Buffer::copy_of(payload));
  }
  return {};
}

Status WriteAheadLog::check(const FetchPlan& plan, const Result<Buffer>& bytes) {
  if (!bytes.has_value()) {
    const Error& error = bytes.error();
    return std::unexpected(error.code == ErrorCode::corrupt
                               ? error.with_context("The write-ahead log is damaged")
                                     .with_advice("after a restart, the other members will repair it")
                               : error);
  }
  for (const FetchPlan::Item& item : plan.items) {
    const ByteView all = bytes->view();
    const ByteView payload = all.substr(std::min<std::size_t>(item.offset, all.size()), item.size);
    const bool whole = payload.size() == item.size && codec::crc32c(payload) == item.checksum;
    if (!whole) {
      return fail(ErrorCode::corrupt, "The write-ahead log is damaged: segment " + std::to_string(plan.sequence) +
                                          ", offset " + std::to_string(plan.offset + item.offset) +
                                          ": the payload of an entry has a wrong checksum. After a restart, it will be "
                                          "fetched from the other members");
    }
  }
  return {};
}

// ---- verification -----------------------------------------------------------------------------------------

void WriteAheadLog::verify(Callback<Status> done) {
  QUORATE_ASSERT(!verification_, "the log is verified once at a time");
  verification_.emplace(Verification{.done = done, .last_checked = {}, .read = {}});
  segments_.drop_caches();
  verify_timer_.arm(clock_.now());
}

void WriteAheadLog::verify_next(std::uint64_t) {
  LogTable::CheckPlan plan = index_.plan_check(verification_->last_checked, kVerifiedAtOnce, durable_serial_);
  if (!plan.last) {
    end_verification(Status());
    return;
  }
  verification_->read = std::move(plan.read);
  SegmentFile* segment = segments_.find(verification_->read.sequence);
  QUORATE_ASSERT(segment != nullptr, "a segment that is needed is there", verification_->read.sequence);
  avoid_unreadable(verification_->read, *segment);
  verification_->last_checked = {plan.last->first, verification_->read.items.back().index};
  ++segment->reads;
  segment->file->read_async(verification_->read.offset, static_cast<std::size_t>(verification_->read.size),
                            Callback<Result<Buffer>>::to<&WriteAheadLog::on_verified>(this));
}

void WriteAheadLog::on_verified(std::uint64_t, Result<Buffer> bytes) {
  if (SegmentFile* segment = segments_.find(verification_->read.sequence)) {
    --segment->reads;
  }
  if (const Status status = check(verification_->read, bytes); !status) {
    end_verification(status);
    return;
  }
  verify_timer_.arm(clock_.now() + kVerifyPause);
}

void WriteAheadLog::end_verification(const Status& status) {
  const Callback<Status> done = verification_->done;
  verification_.reset();
  done(status);
}

// ---- purging ----------------------------------------------------------------------------------------------

void WriteAheadLog::purge(Callback<Status> done) {
  QUORATE_ASSERT(!purge_done_, "the log is purged once at a time");
  purge_done_ = done;
  if (failure_.has_value() || uncertain_ || pinned_from_ != kNoSegment) {
    end_purge(fail(ErrorCode::busy, "the log is damaged, and keeps its files until it is repaired"));
    return;
  }
  segments_.retire_files();
  purge_timer_.arm(clock_.now());
}

/// A purge only hurries what the log does anyway: it closes segments, moves their live records, and releases them.
/// Each of these steps needs a write, so an idle log writes empty batches.
void WriteAheadLog::advance_purge(std::uint64_t) {
  if (!segments_.has_retired_files()) {
    end_purge(Status());
    return;
  }
  purge_timer_.arm(clock_.now() + kPurgeStep);
  const bool must_close = segments_.is_retired(segments_.active().header.sequence);
  if (must_close && !segments_.next_ready()) {
    segments_.prepare(kept_from_, true);
    return;
  }
  if (!must_close) {
    move_budget_ = options_.segment_bytes / kBatchesPerSegment;
  }
  probe_disk();
}

void WriteAheadLog::end_purge(const Status& status) {
  if (purge_done_) {
    purge_timer_.cancel();
    segments_.keep_files();
    std::exchange(purge_done_, {})(status);
  }
}

// ---- recycling segments -----------------------------------------------------------------------------------

/// Releases obsolete segments, but only once another batch follows the one that made them obsolete. The latter may hold
/// records moved out of these segments. If it were damaged while it is the log's last batch, recovery could mistake it
/// for an incomplete write, and silently drop those records.
void WriteAheadLog::release_segments() {
  kept_from_ = first_live_;
  liveness_.drop_below(kept_from_);
  stats_.recycled_segments += segments_.release_below(kept_from_);
  stats_.live_segments = segments_.live_count();
  stats_.live_records = liveness_.live_records();
  segments_.prepare(kept_from_);
}

/// Decides whether to free the oldest needed segment by rewriting its live records at the tail. If so, returns its
/// position in Liveness::segments(). The log must have many segments, and that segment's live bytes must be below a
/// threshold. The threshold grows with the log's wasted space, which bounds the size of the log. A purge empties every
/// retired segment, as soon as the records would go to a new file.
std::optional<std::size_t> WriteAheadLog::oldest_to_empty() const {
  if (pinned_from_ != kNoSegment) {
    return std::nullopt;
  }
  const auto& segments = liveness_.segments();
  const std::uint64_t needed = liveness_.first_needed();
  const auto oldest = std::ranges::find_if(segments, [needed](const auto& each) { return each.sequence == needed; });
  const auto count = static_cast<std::size_t>(segments.end() - oldest);
  if (segments_.is_retired(needed) && !segments_.is_retired(segments.back().sequence)) {
    return segments.size() - count;
  }
  const bool is_nearly_empty = count > 0 && oldest->live.bytes <= options_.segment_bytes / kVeryFewRecords;
  if (count + (is_nearly_empty ? 1 : 0) < options_.rewrite_from_segments || count < 2) {
    return std::nullopt;
  }
  std::uint64_t wasted = count * options_.segment_bytes;
  for (auto segment = oldest; segment != segments.end(); ++segment) {
    wasted -= std::min(wasted, segment->live.bytes);
  }
  const std::uint64_t few = std::max(options_.segment_bytes / kFewRecords, wasted / kMaxWasted);
  return oldest->live.bytes <= few ? std::optional(segments.size() - count) : std::nullopt;
}

/// Rewrites the live records of the oldest segments, so that idle groups do not keep old segments alive. Each write
/// moves some of them, until move_budget_ for the active segment is used up.
void WriteAheadLog::move_old_records() {
  const std::uint64_t at_once = std::max<std::uint64_t>(batch_bytes_ / kMovesPerBatch, 1);
  const auto may_move_more = [&] { return move_budget_ > 0 && moved_ < at_once; };
  while (!failure_.has_value() && !moving_ && may_move_more()) {
    const std::optional<std::size_t> oldest = oldest_to_empty();
    if (!oldest.has_value()) {
      move_budget_ = 0;
      return;
    }
    const Liveness::Segment& segment = liveness_.segments()[*oldest];
    if (segment.sequence != emptied_) {
      emptied_ = segment.sequence;
      move_from_ = std::pair<GroupId, LogIndex>();
    }
    std::optional<RewritePlan> plan =
        index_.plan_rewrite(move_from_, liveness_.segments()[*oldest + 1].first_serial, at_once);
    QUORATE_ASSERT(plan.has_value(), "a segment that is needed holds a record", segment.sequence, segment.live.records);
    move_from_ = plan->next;
    if (plan->missing.has_value()) {
      FetchPlan read = index_.plan_fetch(plan->group, *plan->missing, LogIndex(UINT64_MAX), at_once);
      moving_ = !read.items.empty();
      if (moving_) {
        start_fetch(plan->group, std::move(read), {});
      } else {
        // The payload is damaged and cannot be moved. Stop until the log opens its next segment, which renews the
        // budget. The payload may be repaired by then.
        move_budget_ = 0;
        end_purge(fail(ErrorCode::corrupt, "the log has a damaged entry, and keeps its file until it is repaired"));
      }
      return;
    }
    const std::uint64_t bytes = plan->bytes + kFrameHeadBytes;
    moved_ += bytes;
    move_budget_ -= std::min(move_budget_, bytes);
    stats_.rewritten_bytes += plan->bytes;
    append(plan->group, WriteSeq(0), std::move(plan->ops));
  }
}

Result<std::unique_ptr<Log>> Log::open(env::FileSystem& files, env::Loop& loop, env::Clock& clock,
                                       env::Entropy& entropy, std::string directory, LogOptions options,
                                       Recovery& recovery) {
  auto log = std::make_unique<WriteAheadLog>(files, loop, clock, directory, options);
  QUORATE_TRY(log->recover(files, entropy, directory, recovery));
  return log;
}

}  // namespace quorate::wal
