#pragma once
// The memory accounts of a server's clients, together with the responses that its connections share. Several threads
// write these, so they are no part of the pure MemoryAccounts.
//
// Owned by the daemon, on the loop. It outlives the listeners.

#include <cstddef>

#include "net/rpc/memory/memory_accounts.h"
#include "net/rpc/shared_bytes.h"

namespace quorate::rpc {

class ClientMemory final : public MemoryAccounts {
 public:
  using MemoryAccounts::MemoryAccounts;

  /// The large parts of responses. They count in the account `responses`. Also for client threads.
  [[nodiscard]] SharedBytes& shared() { return shared_; }

 private:
  [[nodiscard]] std::size_t shared_bytes() const override { return shared_.bytes(); }

  SharedBytes shared_;
};

}  // namespace quorate::rpc
