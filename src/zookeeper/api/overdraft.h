#pragma once
// The memory that a request may take without waiting in line, when its account has used up its share.
//
// A client gives up after 2/3 of its session timeout without a response, and nothing may be sent ahead of the response
// to its oldest request. So that request must not wait until clients that have stalled lose their memory.

#include <algorithm>
#include <cstddef>

#include "net/rpc/client_memory.h"

namespace quorate::zookeeper {

/// The bytes that are left of the overdraft. It is a third of the share, so both accounts together stay within the
/// limit.
[[nodiscard]] inline std::size_t overdraft_bytes(const rpc::ClientMemory* memory, rpc::ClientMemory::Account account) {
  if (memory == nullptr) {
    return 0;
  }
  const std::size_t share = memory->share_bytes(account);
  const std::size_t limit = share + share / 3;
  return limit - std::clamp(memory->bytes(account), share, limit);
}

}  // namespace quorate::zookeeper
