#pragma once
// The memory accounts of a server's clients, together with what its connections count in common: shared responses, and
// transient requests. Several threads write these, so they are no part of the pure MemoryAccounts.
//
// Owned by the daemon, on the loop. It outlives the listeners.

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>

#include "admission/memory/memory_accounts.h"
#include "net/rpc/shared_bytes.h"

namespace quorate::rpc {

class ClientMemory final : public admission::MemoryAccounts {
 public:
  using admission::MemoryAccounts::MemoryAccounts;

  /// The large parts of responses. They count in the account `responses`. Also for client threads.
  [[nodiscard]] SharedBytes& shared() { return shared_; }
  /// The part of the account `kept` that is HTTP/2 requests which will soon be served. A new stream counts for a
  /// second. Also for client threads.
  [[nodiscard]] std::atomic<std::size_t>& transient_bytes() { return transient_bytes_; }
  /// The rest of that account.
  [[nodiscard]] std::size_t lasting_bytes() const {
    const std::size_t kept = bytes(Account::kept);
    return kept - std::min(kept, request_bytes());
  }

  /// The HTTP/2 calls behind the limit of their connection. Also for client threads.
  struct Backlog {
    std::atomic<std::size_t> waiting_calls = 0;
    std::atomic<std::uint64_t> late_calls = 0;  ///< were refused because of their deadline
  };
  Backlog backlog;

 private:
  [[nodiscard]] std::size_t shared_bytes() const override { return shared_.bytes(); }
  [[nodiscard]] std::size_t request_bytes() const override { return transient_bytes_.load(std::memory_order_relaxed); }

  SharedBytes shared_;
  std::atomic<std::size_t> transient_bytes_ = 0;
};

}  // namespace quorate::rpc
