#pragma once
// Builds a store's state from the engine at startup. Blocking.
//
// Invariant: a saved index is used only if it is intact and the engine has every revision after it. Otherwise all
// records are read. So a saved index affects the startup time, but never the resulting state.

#include <memory>

#include "env/record_store.h"
#include "etcd/store/loaded_state.h"
#include "etcd/store/store.h"

namespace quorate::etcd::store {

/// Loads the store's complete state from its records. Fails if they cannot be read, or are not a valid state.
[[nodiscard]] Result<std::unique_ptr<LoadedState>> recover_state(env::RecordStore& records, group::RecordSpace space,
                                                                 const StoreOptions& limits);

/// Loads the records that `loaded` only checked after LoadedState::pause_loading().
[[nodiscard]] Status load_remainder(env::RecordStore& records, group::RecordSpace space, LoadedState& loaded);

/// Erases the records after `revision`. Their command was only partly written, and may be skipped instead of replayed.
[[nodiscard]] Status erase_partial_revision(env::RecordStore& records, group::RecordSpace space, std::int64_t revision);

}  // namespace quorate::etcd::store
