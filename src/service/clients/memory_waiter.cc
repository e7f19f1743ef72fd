#include "service/clients/memory_waiter.h"

#include <algorithm>

namespace quorate::service {
namespace {

constexpr std::size_t kSmallItemsPerOverdraft = 64;

}  // namespace

/// With a third, requests and responses together stay within the limit of client memory. Writes are no part of that
/// total. They get a whole share, because one large write can exceed theirs by more than a third.
std::size_t MemoryWaiter::overdraft_bytes(const rpc::MemoryAccounts& memory, Account account) {
  const std::size_t share = memory.share_bytes(account);
  const std::size_t overdrawn = std::max(memory.bytes(account), share) - share;
  const std::size_t overdraft = account == Account::writes ? share : share / 3;
  return overdraft - std::min(overdrawn, overdraft);
}

bool MemoryWaiter::overtakes(rpc::MemoryAccounts& memory, Account account, std::size_t bytes) {
  // Slow clients could refill the overdraft as it drains. The account would then stay short, and the waiters starve.
  const bool may_starve_waiters = memory.overtaken_bytes(account) >= memory.share_bytes(account) / 3;
  if (may_starve_waiters || bytes >= overdraft_bytes(memory, account) / kSmallItemsPerOverdraft) {
    return false;
  }
  memory.on_overtaken(account, bytes);
  return true;
}

bool MemoryWaiter::admits(std::size_t bytes) {
  const bool is_admitted = admits_part(bytes);
  is_overdue_ = false;  // one response keeps the client. More would starve those that wait in line
  return is_admitted;
}

bool MemoryWaiter::admits_part(std::size_t bytes) {
  if (memory_ == nullptr) {
    return true;
  }
  const bool overdraws = is_overdue_ ? overdraft_bytes(*memory_, account_) > 0 : overtakes(*memory_, account_, bytes);
  return overdraws || line_.has_room();
}

void MemoryWaiter::set_overdue(bool is_overdue) {
  is_overdue_ = is_overdue;
  if (is_overdue && is_waiting() && overdraft_bytes(*memory_, account_) > 0) {
    line_.cancel();
    on_room_();
  }
}

}  // namespace quorate::service
