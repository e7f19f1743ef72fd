#pragma once
// Implements the state machine of store.h. It decodes commands and dispatches them to its components, and replaces
// their state on recovery or when a snapshot arrives. ../README.md shows the components.

#include <memory>

#include "etcd/store/store.h"

namespace quorate::etcd::store {

/// Creates an empty store; Store::recover() loads its records. `records` and `observer` must outlive it.
[[nodiscard]] std::unique_ptr<Store> make_store(GroupId group, env::RecordStore& records, StoreOptions limits,
                                                StoreObserver& observer);

}  // namespace quorate::etcd::store
