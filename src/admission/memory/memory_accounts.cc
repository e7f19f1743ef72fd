#include "admission/memory/memory_accounts.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "env/address.h"

namespace quorate::admission {
namespace {

constexpr Duration kStallCheckInterval = std::chrono::seconds(1);
/// Resumed waiters per account and loop iteration.
constexpr std::size_t kWaitersAtATime = 256;
/// A host is modest if the largest keeps this many times as much. Hosts of similar size do not push each other out.
constexpr std::size_t kModestRatio = 4;

/// The accounts that have waiters, in the order in which these are resumed.
constexpr std::array kWaitingAccounts = {MemoryAccounts::Account::responses, MemoryAccounts::Account::reserved,
                                         MemoryAccounts::Account::writes};

std::size_t excess_of(std::size_t bytes, std::size_t limit) { return bytes - std::min(bytes, limit); }

/// A total that is this far above the limit stops the growth of `kept`. At twice as much, it is a flood.
std::size_t margin_of(std::size_t limit) { return std::min<std::size_t>(limit / 2, 8U << 20); }

/// True if memory is scarce even though nobody waits. ZooKeeper's events, for example, cannot wait.
bool is_overfull(const MemoryAccounts& memory) {
  return memory.is_short(MemoryAccounts::Account::kept) || memory.bytes() > memory.limit_bytes();
}

}  // namespace

MemoryAccounts::MemoryAccounts(std::size_t limit_bytes, env::Loop& loop, const env::Clock& clock, Report report)
    : limit_bytes_(limit_bytes),
      clock_(clock),
      report_(std::move(report)),
      resume_timer_(loop, Callback<>::to<&MemoryAccounts::resume_waiters>(this)),
      stall_timer_(loop, Callback<>::to<&MemoryAccounts::close_stalled>(this)) {}

// ---- accounts

void MemoryAccounts::set_limit_bytes(std::size_t limit_bytes) {
  limit_bytes_.store(limit_bytes, std::memory_order_relaxed);
  update();
}

MemoryAccounts::Charge::Charge(MemoryAccounts* memory, std::string_view remote) : memory_(memory) {
  if (memory_ != nullptr) {
    host_ = memory_->counter_of(env::host_of(remote));
  }
}

MemoryAccounts::HandlerCharge::HandlerCharge(MemoryAccounts* memory, std::string_view remote)
    : charge_(memory, remote), remote_(remote) {
  if (memory != nullptr) {
    place_ = memory->handler_charges_.insert(memory->handler_charges_.end(), this);
  }
}

MemoryAccounts::HandlerCharge::~HandlerCharge() {
  if (charge_.memory_ != nullptr) {
    charge_.memory_->handler_charges_.erase(place_);
  }
}

std::uint16_t MemoryAccounts::counter_of(std::string_view host) const {
  return static_cast<std::uint16_t>(std::hash<std::string_view>()(host) % kept_by_host_.size());
}

void MemoryAccounts::change(const Charge& charge, std::size_t new_bytes) {
  const auto update_total = [&](std::atomic<std::size_t>& total) {
    total.store(total.load(std::memory_order_relaxed) - charge.bytes_ + new_bytes, std::memory_order_relaxed);
  };
  update_total(balance(charge.account_).bytes);
  if (charge.host_) {
    update_total(kept_by_host_[*charge.host_]);
  }
  if (new_bytes < charge.bytes_) {
    schedule_waiters();
  }
}

std::size_t MemoryAccounts::bytes(Account account) const {
  const std::size_t charged = balance(account).bytes.load(std::memory_order_relaxed);
  return account == Account::responses ? charged + shared_bytes() : charged;
}

std::size_t MemoryAccounts::bytes() const {
  return bytes(Account::kept) + bytes(Account::reserved) + bytes(Account::responses);
}

// The sum of what clients can hold. With F = limit - kept:
//
//                share    overdraft   ceiling
//   responses    3/8 F    1/8 F       1/2 F
//   reserved     3/16 F   1/16 F      1/4 F
//   copies                            1/4 F   of the reserved requests, on their way to the log; in no account
//                                     F
//
// The total can still pass the limit: `kept` may grow after the others have filled, each share is at least a sixteenth
// of the limit, and some responses cannot wait. margin_of() bounds that, and stop_flood() bounds the modest hosts.
std::size_t MemoryAccounts::share_bytes(Account account) const {
  if (account == Account::writes) {
    return max_write_bytes_;
  }
  const std::size_t limit = limit_bytes();
  if (account == Account::kept) {
    return limit / 4 * 3;
  }
  const std::size_t free_bytes = excess_of(limit, bytes(Account::kept));
  return std::max(limit / 16 + 1, account == Account::reserved ? free_bytes / 16 * 3 : free_bytes / 8 * 3);
}

// Writes get a whole share as their overdraft, because one large write can exceed theirs by more than a third.
std::size_t MemoryAccounts::ceiling_bytes(Account account) const {
  const std::size_t share = share_bytes(account);
  return share + std::min(account == Account::writes ? share : share / 3, SIZE_MAX - share);
}

std::size_t MemoryAccounts::admitting_limit_bytes() const {
  return std::max(limit_bytes(), admitting_limit_bytes_.load(std::memory_order_relaxed));
}

// ---- waiting

bool MemoryAccounts::Waiter::has_room() {
  if (memory_ == nullptr) {
    return true;
  }
  if (is_waiting_) {
    return false;
  }
  Balance& balance = memory_->balance(account_);
  const bool is_next = balance.waiters.empty() || balance.is_resuming;
  if (is_next && !memory_->is_short(account_)) {
    if (!host_.empty()) {
      balance.last_host = host_;
    }
    return true;
  }
  if (balance.waiters.empty() && !balance.is_resuming) {
    balance.overtaken_bytes = 0;
  }
  is_waiting_ = true;
  place_ = balance.waiters.insert(balance.waiters.end(), this);
  memory_->schedule_waiters();
  memory_->schedule_stall_check();
  return false;
}

void MemoryAccounts::Waiter::cancel() {
  if (std::exchange(is_waiting_, false)) {
    memory_->balance(account_).waiters.erase(place_);
  }
}

bool MemoryAccounts::has_room_for_page(std::string_view connection) {
  const std::string_view host = env::host_of(connection);
  std::size_t unread_of_host = 0;
  bool has_read_all = true;
  for (Holder* each : holders_) {
    if (each->remote() == connection) {
      each->reads_pages_ = true;
      has_read_all = each->response_bytes() <= kGuaranteedBytes;
    }
    if (each->reads_pages_ && env::host_of(each->remote()) == host) {
      unread_of_host += each->response_bytes();
    }
  }
  // A connection that reads its pages still gets them when the others of its address do not.
  const std::size_t free_bytes = excess_of(share_bytes(Account::responses), bytes(Account::responses));
  return unread_of_host <= std::max(kGuaranteedBytes, has_read_all ? free_bytes : free_bytes / 2);
}

std::size_t MemoryAccounts::waiter_count() const {
  return balance(Account::reserved).waiters.size() + balance(Account::responses).waiters.size();
}

bool MemoryAccounts::can_resume(Account account) const {
  return !balance(account).waiters.empty() && !is_short(account);
}

void MemoryAccounts::schedule_waiters() {
  const auto is_resumable = [this](Account account) { return can_resume(account); };
  if (!resume_timer_.is_armed() && std::ranges::any_of(kWaitingAccounts, is_resumable)) {
    resume_timer_.arm(clock_.now());
  }
}

// Otherwise one host could delay all others, with many connections that each hold their memory for long.
void MemoryAccounts::rotate_hosts(Balance& balance) {
  if (balance.last_host.empty()) {
    return;
  }
  std::list<Waiter*> served;
  for (auto next = balance.waiters.begin(); next != balance.waiters.end();) {
    if (const auto place = next++; (*place)->host_ == balance.last_host) {
      served.splice(served.end(), balance.waiters, place);
    }
  }
  balance.waiters.splice(balance.waiters.end(), served);
}

void MemoryAccounts::resume_waiters(std::uint64_t) {
  for (const Account account : kWaitingAccounts) {
    Balance& resumed = balance(account);
    resumed.is_resuming = true;
    for (std::size_t left = kWaitersAtATime; left > 0 && can_resume(account); --left) {
      rotate_hosts(resumed);
      Waiter& first = *resumed.waiters.front();
      resumed.last_host = first.host_;
      first.cancel();
      first.on_room_();
    }
    resumed.is_resuming = false;
  }
  schedule_waiters();
}

// ---- refusing

// A connection may hold a multiple of what is still free, so a greedy one leaves room for others (Choudhury and Hahne,
// "Dynamic Queue Length Thresholds for Shared-Memory Packet Switches", section II).
bool MemoryAccounts::is_below_threshold(std::size_t own_bytes, std::size_t free_bytes) const {
  const std::size_t limit = admitting_limit_bytes();
  return own_bytes / 16 < std::min(free_bytes, excess_of(limit + margin_of(limit), bytes()));
}

bool MemoryAccounts::is_modest(std::size_t own_bytes, std::string_view host) const {
  const auto load = [](const std::atomic<std::size_t>& counter) { return counter.load(std::memory_order_relaxed); };
  const std::size_t of_host = std::max(load(kept_by_host_[counter_of(host)]), own_bytes);
  const auto is_much_larger = [&](const auto& other) { return load(other) / kModestRatio > of_host; };
  const std::size_t limit = admitting_limit_bytes();
  return !host.empty() && bytes() < limit + 2 * margin_of(limit) && std::ranges::any_of(kept_by_host_, is_much_larger);
}

bool MemoryAccounts::may_keep(std::size_t own_bytes, std::string_view host) const {
  const std::size_t kept = bytes(Account::kept);
  const std::size_t lasting = excess_of(kept, request_bytes());
  const std::size_t free_bytes =
      std::min(excess_of(share_bytes(Account::kept), lasting), excess_of(limit_bytes() / 16 * 15, kept));
  return is_below_threshold(own_bytes, free_bytes) || is_modest(own_bytes, host);
}

bool MemoryAccounts::may_buffer(std::size_t own_bytes, std::string_view host) const {
  const std::size_t kept = std::max(bytes(Account::kept), own_bytes);  // the loop counts a connection's bytes later
  // Buffers that come and go fragment the heap, so requests cost about half as much again as they count.
  const std::size_t free_bytes =
      std::min(excess_of(limit_bytes() / 8 * 7, kept), excess_of(limit_bytes() / 3 * 2, request_bytes()));
  return is_below_threshold(own_bytes, free_bytes) || is_modest(own_bytes, host);
}

// ---- closing

MemoryAccounts::Holder::Holder(MemoryAccounts* memory) : memory_(memory) {
  if (memory_ != nullptr) {
    place_ = memory_->holders_.insert(memory_->holders_.end(), this);
  }
}

MemoryAccounts::Holder::~Holder() {
  if (memory_ != nullptr) {
    memory_->holders_.erase(place_);
  }
}

void MemoryAccounts::update() {
  schedule_waiters();
  if (is_overfull(*this)) {
    schedule_stall_check();
  }
  stop_flood();
}

void MemoryAccounts::schedule_stall_check() {
  if (!stall_timer_.is_armed()) {
    stall_timer_.arm(clock_.now() + kStallCheckInterval);
  }
}

void MemoryAccounts::close_stalled(std::uint64_t) {
  const bool is_contended = waiter_count() > 0 || is_overfull(*this);
  if (!is_contended) {
    return;
  }
  std::size_t stalled = 0;
  for (const Holder* each : holders_) {
    stalled += each->stalled_bytes();
  }
  // Half of the smallest share blocks nobody.
  close_largest(&Holder::stalled_bytes, excess_of(stalled, share_bytes(Account::reserved) / 2), 0);
  schedule_waiters();
  schedule_stall_check();
}

void MemoryAccounts::stop_flood() {
  const std::size_t limit = bytes() <= limit_bytes() ? limit_bytes() : admitting_limit_bytes();
  if (limit != admitting_limit_bytes_.load(std::memory_order_relaxed)) {  // client threads read it all the time
    admitting_limit_bytes_.store(limit, std::memory_order_relaxed);
  }
  const std::size_t kept_excess = excess_of(bytes(Account::kept), limit);
  const std::size_t response_excess = std::min(excess_of(bytes(), limit + 2 * margin_of(limit)),
                                               excess_of(bytes(Account::responses), ceiling_bytes(Account::responses)));
  if (kept_excess == 0 && response_excess == 0) {
    next_flood_bytes_ = 0;
    return;
  }
  if (bytes() < next_flood_bytes_) {
    return;
  }
  if (kept_excess > 0) {
    push_out(limit);
  }
  if (response_excess > 0) {
    close_largest(&Holder::response_bytes, response_excess + limit / 8, kGuaranteedBytes);
  }
  next_flood_bytes_ = bytes() + limit / 16;
}

void MemoryAccounts::close_largest(std::size_t (Holder::*size)() const, std::size_t wanted_bytes,
                                   std::size_t exempt_bytes) {
  std::vector<std::pair<std::size_t, Holder*>> candidates;
  for (Holder* each : holders_) {
    if (const std::size_t held = (each->*size)(); held > exempt_bytes) {
      candidates.emplace_back(held, each);
    }
  }
  std::ranges::stable_sort(candidates, std::greater<>(), [](const auto& candidate) { return candidate.first; });
  for (const auto& [held, holder] : candidates) {
    if (wanted_bytes == 0) {
      break;
    }
    wanted_bytes = excess_of(wanted_bytes, held);
    close(*holder, held);
  }
}

void MemoryAccounts::push_out(std::size_t limit) {
  std::map<std::string_view, std::size_t> kept_by_handlers;
  for (const HandlerCharge* each : handler_charges_) {
    kept_by_handlers[each->remote_] += each->bytes();
  }
  struct Candidate {
    Holder* holder = nullptr;
    std::size_t held = 0;
    std::size_t of_host = 0;  ///< what its host still keeps once the host's larger connections are closed
  };
  std::vector<Candidate> candidates;
  for (Holder* each : holders_) {
    if (const std::size_t held = each->kept_bytes() + kept_by_handlers[each->remote()]; held > 0) {
      candidates.push_back({.holder = each, .held = held});
    }
  }
  std::ranges::stable_sort(candidates, std::less<>(), &Candidate::held);
  std::map<std::string_view, std::size_t> by_host;
  for (Candidate& each : candidates) {
    each.of_host = by_host[env::host_of(each.holder->remote())] += each.held;
  }
  std::ranges::stable_sort(candidates, std::greater<>(), &Candidate::of_host);
  // Large hosts were admitted within the thresholds. Otherwise strangers with a few addresses could evict the
  // biggest honest client. So small hosts give way to each other, unless they hold too little to be the cause.
  const std::size_t largest = candidates.empty() ? 0 : candidates.front().of_host;
  const auto is_of_large_host = [&](const Candidate& each) {
    return by_host.at(env::host_of(each.holder->remote())) >= largest / kModestRatio * 2;
  };
  std::size_t of_small_hosts = 0;
  for (const Candidate& each : candidates) {
    of_small_hosts += is_of_large_host(each) ? 0 : each.held;
  }
  std::size_t wanted_bytes = excess_of(bytes(Account::kept), limit) + limit / 64;
  if (of_small_hosts >= wanted_bytes + limit / 64) {
    std::erase_if(candidates, is_of_large_host);
  }
  for (auto next = candidates.begin(); next != candidates.end() && wanted_bytes > 0; ++next) {
    wanted_bytes = excess_of(wanted_bytes, next->held);
    close(*next->holder, next->held);
  }
}

void MemoryAccounts::close(Holder& holder, std::size_t held_bytes) {
  ++cut_off_count_;
  balance(Account::responses).overtaken_bytes = 0;  // the waiters were held up by this connection
  report_(holder.remote(), held_bytes);
  holder.cut_off();
}

}  // namespace quorate::admission
