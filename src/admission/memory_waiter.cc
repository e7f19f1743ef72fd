#include "admission/memory_waiter.h"

#include <algorithm>

namespace quorate::admission {
namespace {

constexpr std::size_t kSmallItemsPerOverdraft = 64;

}  // namespace

std::size_t MemoryWaiter::overdraft_bytes(const MemoryAccounts& memory, Account account) {
  const std::size_t ceiling = memory.ceiling_bytes(account);
  return ceiling - std::clamp(memory.bytes(account), memory.share_bytes(account), ceiling);
}

bool MemoryWaiter::overtakes(MemoryAccounts& memory, Account account, std::size_t bytes) {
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

}  // namespace quorate::admission
