#pragma once
// Varies, damages and checks the saved indexes of a node's stores (docs/internals/decisions/saved-index.md).
// All of it happens at the start of an incarnation, and is an extra (node_settings.h).

#include "base/trace.h"
#include "env/memory/records.h"
#include "etcd/store/store.h"
#include "testing/world/random.h"

namespace quorate::sim {

/// Limits with which small stores save their index. Some incarnations are like a program that has no saved index.
[[nodiscard]] kv::SavedIndexLimits draw_saved_index_limits(Random& random);

/// Erases, changes or exchanges one record of a saved index, if the group has any.
void damage_saved_index(storage::MemoryRecords& records, GroupId group, Random& random, TraceSink& traces);

/// Asserts that the group's records give the same state with their saved index as without it.
void check_saved_index(env::RecordStore& records, GroupId group, kv::StoreObserver& observer, TraceSink& traces);

}  // namespace quorate::sim
