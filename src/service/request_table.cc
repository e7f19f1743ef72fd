#include "service/request_table.h"

#include <algorithm>

#include "base/assert.h"

namespace quorate::service {

RequestTable::RequestTable(std::size_t max_requests, std::size_t max_bytes, RequestBudget* budget,
                           std::uint64_t first_sequence)
    : max_requests_(max_requests),
      max_bytes_(max_bytes),
      budget_(budget),
      sequence_(first_sequence),
      last_attempt_(first_sequence) {
  if (budget_ != nullptr) {
    ++budget_->groups;
  }
}

RequestTable::~RequestTable() {
  if (budget_ != nullptr) {
    --budget_->groups;
    release_bytes(memory());
  }
}

void RequestTable::release_bytes(std::size_t bytes) {
  if (budget_ != nullptr) {
    budget_->bytes -= bytes;
  }
}

Request* RequestTable::add(RequestKind kind, Buffer bytes, Instant began, Instant deadline, bool is_internal) {
  const std::size_t cost = bytes.size() + sizeof(Request);
  // A shared budget replaces the table's own limit.
  const bool has_bytes = budget_ != nullptr ? budget_->admits(memory(), cost) : bytes_ + bytes.size() <= max_bytes_;
  // Renewals, and the ReadIndex of health checks and operators' commands, are small and have a reserve.
  const bool is_full = kind == RequestKind::renew || kind == RequestKind::barrier
                           ? live_ / 2 >= max_requests_
                           : live_ >= max_requests_ || !has_bytes;
  if (is_full && !is_internal) {
    return nullptr;
  }
  std::uint32_t slot = free_;
  if (slot != 0) {
    free_ = slots_[slot].next_;
  } else {
    slot = static_cast<std::uint32_t>(slots_.size());
    if (slot >= (1U << kSlotBits) - 1) {
      return nullptr;
    }
    slots_.emplace_back();
  }
  Request& request = slots_[slot];
  request.next_ = 0;  // everything else has its default value: see release()
  request.number = ++sequence_ << kSlotBits | slot;
  request.kind = kind;
  request.stage = Stage::waiting;
  request.bytes = std::move(bytes);
  request.began = began;
  request.deadline = deadline;
  ++live_;
  bytes_ += request.bytes.size();
  if (budget_ != nullptr) {
    budget_->bytes += cost;
  }
  if (deadline != Instant::max()) {
    link(slot);
  }
  return &request;
}

Request* RequestTable::find(Ticket number) {
  const std::uint32_t slot = slot_of(number);
  return slot < slots_.size() && number != 0 && slots_[slot].number == number ? &slots_[slot] : nullptr;
}

const Request* RequestTable::find(Ticket number) const {
  const std::uint32_t slot = slot_of(number);
  return slot < slots_.size() && number != 0 && slots_[slot].number == number ? &slots_[slot] : nullptr;
}

Request* RequestTable::find_proposal(RequestId request_id) {
  const std::uint32_t slot = slot_of(request_id.value());
  if (slot == 0 || slot >= slots_.size()) {
    return nullptr;
  }
  if (slots_[slot].number == 0 || slots_[slot].request_id != request_id) {
    return nullptr;
  }
  return &slots_[slot];
}

Request* RequestTable::find_waiting(Ticket number) {
  Request* request = find(number);
  return request == nullptr || request->stage == Stage::completed ? nullptr : request;
}

void RequestTable::settle(Request& request) {
  QUORATE_ASSERT(request.number != 0 && request.stage != Stage::completed, "a request is completed once",
                 request.number);
  unlink(slot_of(request.number));
  request.stage = Stage::completed;
  bytes_ -= request.bytes.size();
  release_bytes(request.bytes.size());
  request.bytes = Buffer();
}

void RequestTable::release(Request& request) {
  const std::uint32_t slot = slot_of(request.number);
  QUORATE_ASSERT(request.number != 0 && &slots_[slot] == &request, "a live request is released once", request.number);
  unlink(slot);
  --live_;
  bytes_ -= request.bytes.size();
  release_bytes(request.bytes.size() + sizeof(Request));
  request = Request{};
  request.next_ = free_;
  free_ = slot;
}

RequestId RequestTable::new_request_id(const Request& request) {
  return RequestId(++sequence_ << kSlotBits | slot_of(request.number));
}

RequestId RequestTable::new_request_id() { return RequestId(++sequence_ << kSlotBits); }

void RequestTable::link(std::uint32_t slot) {
  if (buckets_.empty()) {
    buckets_.resize(kBuckets);
  }
  Request& request = slots_[slot];
  const std::int64_t tick = tick_of(request.deadline);
  if (timed_ == 0 || tick < checked_until_) {
    checked_until_ = tick;
  }
  const auto bucket = static_cast<std::uint32_t>(static_cast<std::uint64_t>(tick) % kBuckets);
  request.bucket_ = bucket + 1;
  request.previous_ = 0;
  request.next_ = buckets_[bucket];
  if (request.next_ != 0) {
    slots_[request.next_].previous_ = slot;
  }
  buckets_[bucket] = slot;
  if (timed_ == 0) {
    earliest_ = Instant::max();
  }
  earliest_ = std::min(earliest_, Instant((tick + 1) * kBucket));
  ++timed_;
}

void RequestTable::unlink(std::uint32_t slot) {
  Request& request = slots_[slot];
  if (request.bucket_ == 0) {
    return;
  }
  if (request.previous_ != 0) {
    slots_[request.previous_].next_ = request.next_;
  } else {
    buckets_[request.bucket_ - 1] = request.next_;
  }
  if (request.next_ != 0) {
    slots_[request.next_].previous_ = request.previous_;
  }
  request.bucket_ = 0;
  --timed_;
}

void RequestTable::take_due(Instant now, std::vector<Ticket>& due) {
  const std::int64_t until = tick_of(now);  // only buckets whose ticks have fully elapsed
  const std::int64_t rounds = std::min<std::int64_t>(until - checked_until_, kBuckets);
  for (std::int64_t i = 0; i < rounds && timed_ > 0; ++i) {
    const std::size_t first = due.size();
    const auto bucket = static_cast<std::uint64_t>(checked_until_ + i) % kBuckets;
    for (std::uint32_t slot = buckets_[bucket]; slot != 0; slot = slots_[slot].next_) {
      if (tick_of(slots_[slot].deadline) < until) {
        due.push_back(slots_[slot].number);
      }
    }
    std::sort(due.begin() + static_cast<std::ptrdiff_t>(first), due.end());
  }
  checked_until_ = std::max(checked_until_, until);
  for (const Ticket number : due) {
    unlink(slot_of(number));
  }
  earliest_ = timed_ == 0 ? Instant::max() : first_bucket_end();
}

Instant RequestTable::first_bucket_end() const {
  // A non-empty bucket might hold only deadlines of later rotations of the wheel. Such a bucket costs one spurious
  // take_due() call per rotation.
  for (std::int64_t i = 0; i < kBuckets; ++i) {
    if (buckets_[static_cast<std::uint64_t>(checked_until_ + i) % kBuckets] != 0) {
      return Instant((checked_until_ + i + 1) * kBucket);
    }
  }
  QUORATE_UNREACHABLE("a request with a deadline is in some bucket", timed_);
}

std::vector<Ticket> RequestTable::all() const {
  std::vector<Ticket> numbers;
  numbers.reserve(live_);
  for (const Request& request : slots_) {
    if (request.number != 0) {
      numbers.push_back(request.number);
    }
  }
  std::sort(numbers.begin(), numbers.end());
  return numbers;
}

}  // namespace quorate::service
