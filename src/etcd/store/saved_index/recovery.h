#pragma once
// Builds a store's state from the engine, at a start. Blocking.
//
// Invariant: a saved index is used only if it is whole, and the engine has every revision after it. In any other case
// all records are read. So a saved index changes the time of a start, and never its result.

#include <memory>

#include "env/record_store.h"
#include "etcd/store/loaded_state.h"
#include "etcd/store/store.h"

namespace quorate::etcd::store {

/// Returns a finished image. An error means that the records are not a valid state, or cannot be read.
[[nodiscard]] Result<std::unique_ptr<LoadedState>> recover_state(env::RecordStore& records, group::RecordSpace space,
                                                           const StoreOptions& limits);

}  // namespace quorate::etcd::store
