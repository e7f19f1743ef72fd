#pragma once
// The admission's rule for memory: who waits in an account's line, and who may pass it
// (docs/internals/design/overload.md#client-memory).
//
// Clients that have stalled keep an account at its share until they are disconnected. So each account has an
// overdraft, for the items that must not wait that long.
//
// Invariants:
//   1. An item that is small, compared with what is left of the overdraft, passes at once. So some always remains.
//      The same waiters are overtaken by at most a third of the share, unless a stalled client is disconnected.
//   2. An overdue item of any size passes while anything is left.
//   3. All other items wait until the account is below its share. Hosts take turns, and the items of one host keep
//      their order.
// An Admission::Waiter uses it for its demand. A request that learns the size of its response only after its admission
// uses it directly. Pure, on the loop.

#include <cstddef>
#include <string>
#include <string_view>

#include "admission/memory/memory_accounts.h"
#include "base/callback.h"
#include "env/address.h"

namespace quorate::admission {

class MemoryWaiter {
 public:
  using Account = MemoryAccounts::Account;

  /// If `memory` is null, there is always room. `on_room` may destroy the waiter. `remote` is "host:port".
  MemoryWaiter(MemoryAccounts* memory, Account account, Callback<> on_room, std::string_view remote = {})
      : memory_(memory),
        account_(account),
        on_room_(on_room),
        host_(env::host_of(remote)),
        line_(memory, account, on_room, host_) {}

  /// True if an item of this size may be added now. Otherwise `on_room` is called later, and should ask again.
  [[nodiscard]] bool admits(std::size_t bytes);
  /// The same for a part of a response. An overdue response overdraws for all its parts.
  [[nodiscard]] bool admits_part(std::size_t bytes);
  /// Overdue: the client reads its responses, and will soon give up on its next one. May call `on_room`.
  void set_overdue(bool is_overdue);
  [[nodiscard]] bool is_waiting() const { return line_.is_waiting(); }

  /// True if an item of this size need not wait in line. It then counts as having overtaken the waiters.
  [[nodiscard]] static bool overtakes(MemoryAccounts& memory, Account account, std::size_t bytes);
  /// The bytes that are left of the account's overdraft.
  [[nodiscard]] static std::size_t overdraft_bytes(const MemoryAccounts& memory, Account account);

 private:
  MemoryAccounts* const memory_;
  const Account account_;
  const Callback<> on_room_;
  const std::string host_;
  MemoryAccounts::Waiter line_;
  bool is_overdue_ = false;
};

}  // namespace quorate::admission
