#include "ranges/service/range_scanner.h"

#include <algorithm>
#include <utility>

#include "ranges/service/policy/key_expiry.h"

namespace quorate::ranges {
namespace {

constexpr std::size_t kMaxRunningScans = 2;
constexpr std::uint64_t kManyExpiredKeys = 1024;

}  // namespace

void RangeScanner::add(const LocalRange& range) {
  const SplitBySize split(context_.options.placement.range_max_bytes, context_.options.placement.merge_max_bytes,
                          context_.options.measure_after);
  ranges_.emplace(range.id, Tracked{.range = &range, .split = split});
}

RangeScanner::Tracked* RangeScanner::find(RangeId range) {
  const auto found = ranges_.find(range);
  return found == ranges_.end() ? nullptr : &found->second;
}

bool RangeScanner::is_urgent(const LocalRange& range) const {
  return SplitBySize::has_outgrown(range.state(), context_.options.placement.range_max_bytes) &&
         !ranges_.at(range.id).is_scanning;
}

Instant RangeScanner::check(RangeId range) {
  Tracked& tracked = ranges_.at(range);
  const RangeState& state = tracked.range->state();
  if (tracked.is_scanning || state.is_sealed()) {
    return Instant::max();
  }
  const Instant now = context_.now();
  const Instant due =
      std::min(tracked.split.next_scan(state, now, tracked.rescan_after),
               next_expiry_scan(state, now, context_.clock.majority_time().earliest, tracked.rescan_after));
  if (due > now) {
    return due;
  }
  tracked.is_scanning = true;
  queue_.push_back(range);
  scan_next();
  return Instant::max();
}

void RangeScanner::scan_next() {
  while (running_ < kMaxRunningScans && !queue_.empty() && !context_.is_closed) {
    const RangeId id = queue_.front();
    queue_.pop_front();
    if (const Tracked* tracked = find(id); tracked != nullptr && tracked->is_scanning) {
      ++running_;
      reader_.measure(tracked->range->state_machine, tracked->split.part_bytes(),
                      Callback<Result<Measurement>>::to<&RangeScanner::on_measurement>(this, id.value()));
    }
  }
}

void RangeScanner::on_measurement(std::uint64_t range, Result<Measurement> measurement) {
  --running_;
  scan_next();
  Tracked* tracked = find(RangeId(range));
  if (tracked == nullptr || context_.is_closed) {
    return;
  }
  const Descriptor& descriptor = tracked->range->descriptor();
  if (!measurement || measurement->version != descriptor.version) {
    on_command_applied(range, {.code = ReplyCode::version_mismatch});
    return;
  }
  // Such a scan comes right after the writes. It must not put off the scan that erases them once they have expired.
  const bool is_early = tracked->split.could_prevent_merge(tracked->range->state());
  const bool will_split = tracked->split.should_split(descriptor.id, *measurement);
  const bool has_more_to_do = is_early || will_split || measurement->expired_keys >= kManyExpiredKeys;
  const Duration pause = has_more_to_do ? context_.options.measure_after : context_.options.cold_after;
  const bool has_backlog = measurement->expired_keys > measurement->measured.expired.size();
  tracked->rescan_after = context_.now() + (has_backlog ? Duration() : pause);
  if (will_split) {
    context_.trace("ranges.split_by_size", descriptor.id, measurement->measured.size_bytes);
    splitter_.split(descriptor, std::move(measurement->split_keys), /*is_manual=*/false);
  }
  requests_.submit({descriptor.id, descriptor.version, std::move(measurement->measured)}, Instant::max(),
                   ReplyCallback::to<&RangeScanner::on_command_applied>(this, range));
}

void RangeScanner::on_command_applied(std::uint64_t range, const Reply& reply) {
  if (Tracked* tracked = find(RangeId(range)); tracked != nullptr) {
    tracked->is_scanning = false;
    const Duration pause = reply.code == ReplyCode::done ? Duration() : context_.election_timeout / 10;
    scanned_(RangeId(range), context_.now() + pause);
  }
}

}  // namespace quorate::ranges
