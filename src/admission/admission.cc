#include "admission/admission.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"

namespace quorate::admission {
namespace {

constexpr Duration kChunkWindow = std::chrono::milliseconds(3);
/// One password is being hashed, and the next is ready. The others wait here, where their order can still change.
constexpr Duration kPasswordWindow = 2 * Admission::kCostOfPassword;
/// This many pages may be built after their memory was checked.
constexpr Duration kPageWindow = 16 * Admission::kCostOfPage;
/// No event says that an address has read its pages. So a page without room waits this long, and then queues up again.
constexpr Duration kPagePause = std::chrono::milliseconds(50);

bool may_be_late(Admission::Kind kind, Instant deadline) {
  return (kind == Admission::Kind::request || kind == Admission::Kind::scan) && deadline != Instant::max();
}

/// A request that has hardly waited always runs. So the queue keeps measuring its latency.
bool has_waited_too_long(Instant began, Instant deadline, Instant now, const FairQueue& queue) {
  return now - began > env::unseen_delay(deadline - began) &&
         env::misses_deadline(began, deadline, now, queue.latency());
}

constexpr FairQueueOptions with_fixed_window(Duration window) { return {.min_window = window, .max_window = window}; }

}  // namespace

Admission::Admission(env::Loop& loop, const env::Clock& clock, MemoryAccounts* memory)
    : usage(clock),
      loop_(loop),
      clock_(clock),
      memory_(memory),
      requests_({}, loop, clock),
      scans_({.max_charge = kMaxScanCharge, .first_surplus = kMaxScanCharge, .max_lingering = 4}, loop, clock),
      chunks_(with_fixed_window(kChunkWindow), loop, clock),
      renewals_({}, loop, clock),
      commands_({}, loop, clock),
      passwords_(with_fixed_window(kPasswordWindow), loop, clock),
      tasks_({.min_window = kTaskWindow, .max_window = kTaskWindow, .quantum = kTaskWindow}, loop, clock),
      calls_({}, loop, clock),
      messages_({}, loop, clock),
      pages_(with_fixed_window(kPageWindow), loop, clock) {}

FairQueue& Admission::queue_of(Kind kind) {
  switch (kind) {
    case Kind::request: break;
    case Kind::scan: return scans_;
    case Kind::chunk: return chunks_;
    case Kind::renewal: return renewals_;
    case Kind::command: return commands_;
    case Kind::password: return passwords_;
    case Kind::task: return tasks_;
    case Kind::call: return calls_;
    case Kind::message: return messages_;
    case Kind::page: return pages_;
  }
  return requests_;
}

std::size_t Admission::waiting() const {
  return requests_.waiting() + scans_.waiting() + chunks_.waiting() + renewals_.waiting() + commands_.waiting() +
         passwords_.waiting() + tasks_.waiting() + calls_.waiting() + messages_.waiting() + pages_.waiting();
}

bool Admission::is_too_late(Kind kind, Instant began, Instant deadline) {
  const bool is_late =
      may_be_late(kind, deadline) && has_waited_too_long(began, deadline, clock_.now(), queue_of(kind));
  late_count_ += is_late ? 1 : 0;
  return is_late;
}

bool Admission::would_be_too_late(const Client& client, Kind kind, Instant began, Instant deadline) {
  if (!may_be_late(kind, deadline)) {
    return false;
  }
  FairQueue& queue = queue_of(kind);
  const Instant now = clock_.now();
  const bool is_old = has_waited_too_long(began, deadline, now, queue);
  const bool is_far_from_overload = queue.waiting() == 0 && queue.latency() < (deadline - began) / 8;
  if (!is_old && is_far_from_overload) {
    return false;
  }
  const FairQueue::Flow& flow = *queue.flow_of(client.user, client.connection);
  const Duration delay = queue.delay_behind_backlog(flow);
  // An old request has waited behind the limit of its connection. If it is alone there, it only had a slow link.
  const bool is_late = (is_old && FairQueue::has_requests(flow)) ||
                       (delay > Duration() && env::misses_deadline(began, deadline, now, delay));
  if (is_late) {
    ++late_count_;
    ++demand_count_;  // so the port charges nothing, and requests do not pile up in its queue unseen
  }
  return is_late;
}

bool Admission::has_backlog(const Client& client, Kind kind) {
  return FairQueue::has_waiting(*queue_of(kind).flow_of(client.user, client.connection));
}

std::size_t Admission::bytes_of(const Demand& demand, Account account) const {
  const bool is_write = account == Account::writes;
  const std::uint64_t bytes = is_write ? demand.write_bytes : demand.response_bytes;
  if (memory_ == nullptr || bytes <= (is_write ? kSmallWriteBytes : kSmallMessageBytes)) {
    return 0;
  }
  // An estimate above the share would look like a flood.
  return static_cast<std::size_t>(std::min<std::uint64_t>(bytes, memory_->share_bytes(account)));
}

bool Admission::has_room(Account account, std::size_t bytes) const {
  return bytes == 0 || memory_->has_room(account) || MemoryWaiter::overtakes(*memory_, account, bytes);
}

bool Admission::has_room_for_page(const Demand& demand, std::string_view connection) {
  return demand.kind != Kind::page || memory_ == nullptr || memory_->has_room_for_page(connection);
}

Admission::Grant Admission::try_admit(const Client& client, const Demand& demand) {
  ++demand_count_;
  const std::size_t write_bytes = bytes_of(demand, Account::writes);
  const std::size_t response_bytes = bytes_of(demand, Account::responses);
  if (!has_room(Account::writes, write_bytes) || !has_room(Account::responses, response_bytes)) {
    return {};
  }
  FairQueue& queue = queue_of(demand.kind);
  Grant grant{queue.try_admit(*queue.flow_of(client.user, client.connection), demand.cost),
              {memory_, Account::writes},
              {memory_, Account::responses}};
  // The check of a page is slow, so only a request that has its turn gets it.
  if (grant && has_room_for_page(demand, client.connection)) {
    grant.write.set(write_bytes);
    grant.response.set(response_bytes);
  } else {
    grant.permit = {};
  }
  return grant;
}

// ---- waiting

void Admission::enqueue(const Client& client, const Demand& demand, Waiter& waiter, Callback<Grant> admitted) {
  waiter.connection_.assign(client.connection);
  enqueue_in(queue_of(demand.kind).flow_of(client.user, client.connection), demand, waiter, admitted);
}

void Admission::enqueue(const Share& share, Duration cost, Waiter& waiter, Callback<Grant> admitted) {
  enqueue_in(share, {Kind::request, cost}, waiter, admitted);
}

void Admission::enqueue_in(const Share& flow, const Demand& demand, Waiter& waiter, Callback<Grant> admitted) {
  QUORATE_ASSERT(!waiter.is_waiting(), "a request waits in one place", waiting());
  waiter.admission_ = this;
  waiter.flow_ = flow;
  waiter.demand_ = demand;
  waiter.admitted_ = admitted;
  waiter.queue_up(0);
}

void Admission::Waiter::queue_up(std::uint64_t) {
  grant_ = {};
  admission_->queue_of(demand_.kind)
      .enqueue(*flow_, demand_.cost, in_queue_, Callback<FairQueue::Permit>::to<&Waiter::on_permit>(this));
}

void Admission::Waiter::on_permit(std::uint64_t, FairQueue::Permit permit) {
  grant_.permit = std::move(permit);
  if (admission_->has_room_for_page(demand_, connection_)) {
    take_memory(0);
  } else {
    pause_.emplace(admission_->loop_, Callback<>::to<&Waiter::queue_up>(this));
    pause_->arm(admission_->clock_.now() + kPagePause);
  }
}

void Admission::Waiter::take_memory(std::uint64_t) {
  QUORATE_ASSERT(static_cast<bool>(grant_), "a request takes memory only in its turn", admission_->waiting());
  if (take(Account::writes, grant_.write) && take(Account::responses, grant_.response)) {
    Grant grant = std::move(grant_);
    const Callback<Grant> admitted = admitted_;
    cancel();
    admitted(std::move(grant));
  }
}

bool Admission::Waiter::take(Account account, MemoryAccounts::Charge& charge) {
  const std::size_t bytes = admission_->bytes_of(demand_, account);
  if (bytes == 0 || charge.bytes() > 0) {
    return true;
  }
  room_.emplace(admission_->memory_, account, Callback<>::to<&Waiter::take_memory>(this), connection_);
  if (!room_->admits(bytes)) {
    return false;
  }
  charge = {admission_->memory_, account};
  charge.set(bytes);
  return true;
}

void Admission::Waiter::cancel() {
  if (std::exchange(admission_, nullptr) != nullptr) {
    pause_.reset();
    room_.reset();
    in_queue_.cancel();
    grant_ = {};
    flow_.reset();
  }
}

}  // namespace quorate::admission
