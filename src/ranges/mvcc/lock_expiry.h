#pragma once
// Decides whether a lock's TTL has passed, so that another client may roll its transaction back. A pure function.

#include "ranges/mvcc/workspace.h"

namespace quorate::ranges::mvcc {

[[nodiscard]] inline bool is_expired(const Lock& lock, Timestamp current_ts) {
  return current_ts == kLatest ||
         (current_ts > lock.start_ts && physical_ms_of(current_ts) - physical_ms_of(lock.start_ts) > lock.ttl_ms);
}

}  // namespace quorate::ranges::mvcc
