#include "ranges/transactions/lock_watch.h"

#include <algorithm>
#include <utility>

#include "ranges/mvcc/keys.h"

namespace quorate::ranges {
namespace {

constexpr int kScansPerAgeOfOldLock = 8;

}  // namespace

void LockWatch::watch(RangeId range) {
  if (shared_.led(range) != nullptr && watched_.try_emplace(range).second) {
    look_later();
  }
}

void LockWatch::look_later() { timer_.fire_after(shared_.options.old_lock_after / kScansPerAgeOfOldLock); }

void LockWatch::look(std::uint64_t) {
  std::erase_if(watched_, [this](const auto& one) {
    const LocalRange* range = shared_.led(one.first);
    return range == nullptr || range->state().history.locks == 0;
  });
  if (watched_.empty() || is_scanning_ || shared_.is_ending()) {
    return;
  }
  look_later();
  const std::uint64_t now_ms = oracle_.time_ms();
  const mvcc::Timestamp old = mvcc::timestamp_at(now_ms - std::min(now_ms, whole_ms(shared_.options.old_lock_after)));
  auto one = watched_.upper_bound(last_);
  for (std::size_t left = watched_.size(); left > 0; --left, ++one) {
    one = one == watched_.end() ? watched_.begin() : one;
    const LocalRange& range = *shared_.led(one->first);
    const mvcc::History& history = range.state().history;
    Watched& watched = one->second;
    const bool is_known = history == watched.scanned && (watched.lock || history.newest_lock <= watched.max_ts);
    if (!history.may_have_locks_below(old)) {
      watched.lock.reset();
    } else if (!is_known) {
      watched.scanned = history;
      watched.max_ts = old;
      last_ = range.id;
      is_scanning_ = true;
      const mvcc::ScanLocks scan{
          .from = Buffer::adopt(mvcc::decode_bound(range.descriptor().start)), .max_ts = old, .limit = 1};
      shared_.key_space.submit({range.id, range.descriptor().version, mvcc::Operation(scan)}, Instant::max(),
                               ReplyTo::to<&LockWatch::on_scanned>(this, range.id.value()));
      return;
    }
  }
}

void LockWatch::on_scanned(std::uint64_t range, const Reply& reply) {
  is_scanning_ = false;
  look_later();
  const auto found = watched_.find(RangeId(range));
  if (found == watched_.end()) {
    return;
  }
  const std::vector<mvcc::Lock>& locks = reply.transactional().locks;
  if (reply.verdict != Verdict::done) {
    found->second = {};
  } else {
    found->second.lock = locks.empty() ? std::nullopt : std::optional(locks.front());
  }
}

std::vector<OldLock> LockWatch::old_locks() const {
  std::vector<OldLock> locks;
  for (const auto& [id, watched] : watched_) {
    const LocalRange* range = shared_.led(id);
    if (watched.lock && range != nullptr && range->state().history.may_have_locks_below(watched.lock->start_ts + 1)) {
      locks.push_back({id, *watched.lock});
    }
  }
  return locks;
}

}  // namespace quorate::ranges
