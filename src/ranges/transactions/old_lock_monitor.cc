#include "ranges/transactions/old_lock_monitor.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "ranges/mvcc/key_encoding.h"

namespace quorate::ranges {
namespace {

constexpr int kChecksPerAgeOfOldLock = 4;

}  // namespace

void OldLockMonitor::watch(RangeId range) {
  if (shared_.led(range) != nullptr && !std::exchange(watched_[range].is_lock_requested, true)) {
    schedule_tick();
  }
}

void OldLockMonitor::schedule_tick() {
  timer_.arm_no_later_than(shared_.context.now() + shared_.options.old_lock_after / kChecksPerAgeOfOldLock);
}

void OldLockMonitor::tick(std::uint64_t) {
  for (auto one = watched_.begin(); one != watched_.end();) {
    const LocalRange* range = shared_.led(one->first);
    const bool is_requested = std::exchange(one->second.is_lock_requested, false);
    const bool stays = range != nullptr && (is_requested || range->state().gc_state.locks != 0);
    one = stays ? std::next(one) : watched_.erase(one);
  }
  if (!watched_.empty() && !shared_.is_ending()) {
    schedule_tick();
    if (!is_scanning_) {
      scan_after(RangeId());
    }
  }
}

void OldLockMonitor::scan_after(RangeId last) {
  const std::uint64_t now_ms = oracle_.time_ms();
  const mvcc::Timestamp old = mvcc::timestamp_at(now_ms - std::min(now_ms, whole_ms(shared_.options.old_lock_after)));
  for (auto one = watched_.upper_bound(last); one != watched_.end() && !shared_.is_ending(); ++one) {
    const LocalRange* range = shared_.led(one->first);
    Watched& watched = one->second;
    if (range == nullptr || !range->state().gc_state.may_have_locks_below(old)) {
      watched.lock.reset();
      continue;
    }
    const mvcc::GcState& gc_state = range->state().gc_state;
    if (gc_state == watched.scanned && (watched.lock || gc_state.newest_lock <= watched.max_ts)) {
      continue;
    }
    watched.scanned = gc_state;
    watched.max_ts = old;
    is_scanning_ = true;
    const Descriptor& descriptor = range->descriptor();
    const mvcc::ScanLocks scan{.from = Buffer::adopt(mvcc::decode_bound(descriptor.start)), .max_ts = old, .limit = 1};
    shared_.key_space.submit({range->id, descriptor.version, mvcc::Operation(scan)}, Instant::max(),
                             ReplyCallback::to<&OldLockMonitor::on_scanned>(this, range->id.value()));
    return;
  }
}

void OldLockMonitor::on_scanned(std::uint64_t range, const Reply& reply) {
  is_scanning_ = false;
  if (const auto found = watched_.find(RangeId(range)); found != watched_.end()) {
    const std::vector<mvcc::Lock>& locks = reply.transactional().locks;
    if (reply.code != ReplyCode::done) {
      found->second.scanned = {};
    } else {
      found->second.lock = locks.empty() ? std::nullopt : std::optional(locks.front());
    }
  }
  scan_after(RangeId(range));
}

std::vector<OldLock> OldLockMonitor::old_locks() const {
  std::vector<OldLock> locks;
  for (const auto& [id, watched] : watched_) {
    const LocalRange* range = shared_.led(id);
    if (watched.lock && range != nullptr && range->state().gc_state.may_have_locks_below(watched.lock->start_ts + 1)) {
      locks.push_back({id, *watched.lock});
    }
  }
  return locks;
}

}  // namespace quorate::ranges
