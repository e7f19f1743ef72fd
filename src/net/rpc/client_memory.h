#pragma once
// The memory accounts of a server's clients, together with what its connections count in common: shared responses, and
// the requests of each host. Several threads write these, so they are no part of the pure MemoryAccounts.
//
// Owned by the daemon, on the loop. It outlives the listeners.

#include <array>
#include <atomic>
#include <cstddef>
#include <functional>
#include <string_view>

#include "env/address.h"
#include "net/rpc/memory/memory_accounts.h"
#include "net/rpc/shared_bytes.h"

namespace quorate::rpc {

class ClientMemory final : public MemoryAccounts {
 public:
  using MemoryAccounts::MemoryAccounts;

  /// The large parts of responses. They count in the account `responses`. Also for client threads.
  [[nodiscard]] SharedBytes& shared() { return shared_; }
  /// The bytes of requests that the HTTP/2 connections from the host of `remote` buffer. They are a part of the account
  /// `kept`. A few hosts share a counter by chance. Also for client threads.
  [[nodiscard]] std::atomic<std::size_t>& buffered_by(std::string_view remote) {
    return buffered_by_[std::hash<std::string_view>()(env::host_of(remote)) % buffered_by_.size()];
  }

 private:
  [[nodiscard]] std::size_t shared_bytes() const override { return shared_.bytes(); }

  SharedBytes shared_;
  std::array<std::atomic<std::size_t>, 1024> buffered_by_{};
};

}  // namespace quorate::rpc
