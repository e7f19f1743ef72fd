#pragma once
// Checks of a client's request that need no state. The node that was asked makes them once, before it proposes or reads
// anything. The errors and their order are etcd's.

#include <cstdint>

#include "base/bytes.h"
#include "etcd/store/store.h"

namespace quorate::etcd::store {

[[nodiscard]] Failure validate_range(ByteView request);
[[nodiscard]] Failure validate_put(ByteView request);
[[nodiscard]] Failure validate_delete_range(ByteView request);
[[nodiscard]] Failure validate_txn(ByteView request, std::uint32_t max_ops);

/// True if a valid RangeRequest accepts local, possibly stale state.
[[nodiscard]] bool is_serializable_range(ByteView request);

enum class TxnClass : std::uint8_t { write, linearizable_read, serializable_read };
/// A txn of Range ops only is a read; an empty one counts as serializable (etcd's quirk).
[[nodiscard]] TxnClass classify_txn(ByteView request);

}  // namespace quorate::etcd::store
