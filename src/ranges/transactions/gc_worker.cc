#include "ranges/transactions/gc_worker.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace quorate::ranges {
namespace {

constexpr std::size_t kMaxPasses = 2;

}  // namespace

void GcWorker::on_range_table_changed() {
  if (shared_.state().safe_point != safe_point_) {
    timer_.arm_no_later_than(shared_.context.now());
  }
}

void GcWorker::on_range_changed(const LocalRange& range) {
  if (range.is_leader && shared_.state().safe_point != 0) {
    to_check_.insert(range.id);
    timer_.arm_no_later_than(shared_.context.now());
  }
}

void GcWorker::on_timer(std::uint64_t) {
  if (shared_.context.now() >= delayed_until_ && std::exchange(safe_point_, delayed_) != delayed_) {
    shared_.read_safe_point = safe_point_;
    const std::vector<RangeId> all = shared_.ranges.ids();
    to_check_.insert(all.begin(), all.end());
  }
  if (delayed_ == safe_point_ && shared_.state().safe_point != safe_point_) {
    const TransactionOptions& options = shared_.options;
    delayed_ = shared_.state().safe_point;
    delayed_until_ =
        shared_.context.now() +
        (options.retention == Duration() ? options.gc_delay : std::min(options.gc_delay, options.retention));
  }
  if (delayed_ != safe_point_) {
    timer_.arm_no_later_than(delayed_until_);
  }
  if (shared_.context.now() >= retry_at_) {
    to_check_.merge(failed_);
    failed_.clear();
  } else if (!failed_.empty()) {
    timer_.arm_no_later_than(retry_at_);
  }
  begin_passes();
}

void GcWorker::begin_passes() {
  while (passes_.size() < kMaxPasses && !to_check_.empty() && !shared_.is_ending()) {
    const auto next = to_check_.upper_bound(last_);
    last_ = to_check_.extract(next == to_check_.end() ? to_check_.begin() : next).value();
    const LocalRange* range = shared_.led(last_);
    if (range == nullptr || range->state().is_sealed() || passes_.contains(last_)) {
      continue;
    }
    const mvcc::GcState& gc_state = range->state().gc_state;
    const mvcc::Timestamp point = std::max(safe_point_, gc_state.safe_point);
    const bool has_garbage = gc_state.may_have_garbage_at(point);
    // After a split, GcState may report locks that the range does not have. Raising the safe point corrects that, and
    // avoids later scans for those locks.
    if (has_garbage || (gc_state.may_have_locks_below(point) && gc_state.safe_point < point)) {
      const std::uint64_t version = range->descriptor().version;
      passes_[last_] = {.version = version, .next = {.safe_point = point}, .is_last_step = !has_garbage};
      shared_.key_space.submit({last_, version, mvcc::Operation(mvcc::RaiseSafePoints{point, point})}, Instant::max(),
                               ReplyCallback::to<&GcWorker::on_written>(this, last_.value()));
    }
  }
}

void GcWorker::on_written(std::uint64_t range, const Reply& reply) {
  if (reply.code != ReplyCode::done || passes_.at(RangeId(range)).is_last_step) {
    end_pass(RangeId(range), reply.code == ReplyCode::done);
  } else {
    find(RangeId(range));
  }
}

void GcWorker::find(RangeId range) {
  const Pass& pass = passes_.at(range);
  shared_.key_space.submit({range, pass.version, mvcc::Operation(pass.next)}, Instant::max(),
                           ReplyCallback::to<&GcWorker::on_found>(this, range.value()));
}

void GcWorker::on_found(std::uint64_t range, const Reply& reply) {
  const RangeId id(range);
  if (reply.code != ReplyCode::done || shared_.is_ending()) {
    end_pass(id, /*is_done=*/false);
    return;
  }
  const mvcc::RemoveGarbage& removal = reply.transactional().removal;
  Pass& pass = passes_.at(id);
  pass.next.from = removal.next;
  pass.next.oldest_kept = removal.oldest_kept;
  pass.is_last_step = removal.next.empty();
  if (removal.records.empty() && !pass.is_last_step) {
    find(id);
    return;
  }
  ++shared_.counts.removals;
  shared_.key_space.submit({id, pass.version, mvcc::Operation(removal)}, Instant::max(),
                           ReplyCallback::to<&GcWorker::on_written>(this, range));
}

void GcWorker::end_pass(RangeId range, bool is_done) {
  const Pass pass = passes_.extract(range).mapped();
  const LocalRange* led = shared_.led(range);
  if (!is_done) {
    if (failed_.empty()) {
      retry_at_ = shared_.context.now() + shared_.context.election_timeout;
    }
    failed_.insert(range);
    timer_.arm_no_later_than(retry_at_);
  } else if (led != nullptr && (pass.next.safe_point < safe_point_ || led->descriptor().version != pass.version)) {
    to_check_.insert(range);
  }
  begin_passes();
}

}  // namespace quorate::ranges
