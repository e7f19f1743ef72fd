#include "service/lease_expiry_times.h"

#include <algorithm>
#include <functional>

namespace quorate::service {
namespace {

/// TTLs are capped at this value, so that the expiry time cannot overflow.
constexpr std::chrono::milliseconds kForever = std::chrono::seconds(3'000'000'000);

Instant due_after(Instant now, std::chrono::milliseconds ttl) { return now + std::min(ttl, kForever); }

}  // namespace

void LeaseExpiryTimes::start(std::span<const Expiring> leases, Instant now, Duration grace) {
  stop();
  heap_.reserve(leases.size());
  for (const Expiring& lease : leases) {
    const Instant due = due_after(now + grace, lease.ttl);
    leases_.emplace_hint(leases_.end(), lease.id, Lease{lease.ttl, due, false});
    heap_.push_back({due, lease.id});
  }
  if (heap_.size() > kMany) {
    spread();
  }
  std::ranges::make_heap(heap_, std::greater<>());
}

/// Postpones expiry times as needed, so that at most kExpiriesPerSecond leases expire per second.
void LeaseExpiryTimes::spread() {
  constexpr Duration kApart = std::chrono::nanoseconds(std::chrono::seconds(1)) / kExpiriesPerSecond;
  std::ranges::sort(heap_);
  Instant next = heap_.front().due;
  for (Due& one : heap_) {
    one.due = std::max(one.due, next);
    leases_.at(one.id).due = one.due;
    next = one.due + kApart;
  }
}

void LeaseExpiryTimes::stop() {
  leases_.clear();
  heap_.clear();
}

void LeaseExpiryTimes::push(Instant due, std::int64_t id) {
  heap_.push_back({due, id});
  std::ranges::push_heap(heap_, std::greater<>());
}

void LeaseExpiryTimes::add(const Expiring& lease, Instant now) {
  const Instant due = due_after(now, lease.ttl);
  leases_[lease.id] = Lease{lease.ttl, due, false};
  push(due, lease.id);
}

void LeaseExpiryTimes::shorten(std::int64_t id, Duration idle) {
  if (const auto found = leases_.find(id); found != leases_.end()) {
    found->second.due -= idle;
    push(found->second.due, id);
  }
}

LeaseExpiryTimes::View LeaseExpiryTimes::renew(std::int64_t id, Instant now) {
  const auto found = leases_.find(id);
  if (found != leases_.end() && !found->second.is_expiring) {
    found->second.due = std::max(found->second.due, due_after(now, found->second.ttl));
  }
  return time_to_live(id, now);
}

LeaseExpiryTimes::View LeaseExpiryTimes::time_to_live(std::int64_t id, Instant now) const {
  const auto found = leases_.find(id);
  if (found == leases_.end()) {
    return {};
  }
  const Lease& lease = found->second;
  const auto remaining = std::chrono::duration_cast<std::chrono::milliseconds>(lease.due - now);
  return {lease.is_expiring ? State::expiring : State::live, lease.ttl,
          std::max(remaining, std::chrono::milliseconds())};
}

LeaseExpiryTimes::Lease* LeaseExpiryTimes::pop_due(Instant now, std::int64_t& id) {
  while (!heap_.empty() && heap_.front().due <= now) {
    const Due top = heap_.front();
    std::ranges::pop_heap(heap_, std::greater<>());
    heap_.pop_back();
    const auto found = leases_.find(top.id);
    if (found == leases_.end() || found->second.is_expiring) {
      continue;  // a stale heap entry: the lease was removed, or is already expiring
    }
    if (found->second.due > now) {
      push(found->second.due, top.id);  // this id was renewed
      continue;
    }
    id = top.id;
    return &found->second;
  }
  return nullptr;
}

void LeaseExpiryTimes::take_expired(Instant now, std::size_t max, std::vector<std::int64_t>& ids) {
  std::int64_t id = 0;
  for (Lease* lease = nullptr; max > 0 && (lease = pop_due(now, id)) != nullptr; --max) {
    lease->is_expiring = true;
    ids.push_back(id);
  }
}

void LeaseExpiryTimes::extend_after_pause(Instant now, Duration lost) {
  std::vector<Due> late;
  std::int64_t id = 0;
  while (Lease* lease = pop_due(now, id)) {
    lease->due = std::min(lease->due + lost, due_after(now, lease->ttl));
    late.push_back({lease->due, id});
  }
  for (const Due& due : late) {
    push(due.due, due.id);
  }
}

void LeaseExpiryTimes::requeue(std::int64_t id) {
  const auto found = leases_.find(id);
  if (found != leases_.end() && found->second.is_expiring) {
    found->second.is_expiring = false;
    push(found->second.due, id);
  }
}

std::vector<std::int64_t> LeaseExpiryTimes::by_expiry() const {
  std::vector<Due> order;
  order.reserve(leases_.size());
  for (const auto& [id, lease] : leases_) {
    order.push_back({lease.due, id});
  }
  std::ranges::sort(order);
  std::vector<std::int64_t> ids;
  ids.reserve(order.size());
  for (const Due& due : order) {
    ids.push_back(due.id);
  }
  return ids;
}

}  // namespace quorate::service
