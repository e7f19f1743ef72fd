#pragma once
// Varies, damages and checks the saved indexes of a node's stores (docs/internals/design/storage.md#the-saved-index).
// All of this happens at the start of an incarnation.

#include "base/trace.h"
#include "etcd/store/store.h"
#include "simulator/world/disk.h"
#include "simulator/world/random.h"

namespace quorate::sim {

/// Draws options that make even small stores save their index on `disk`, and also draws that disk's speed and faults.
/// Some incarnations behave like a binary that does not support the saved index.
[[nodiscard]] etcd::store::SavedIndexOptions draw_saved_index_options(Disk& disk, Random& random);

/// Damages one saved index file: removes it, flips one of its bits, or replaces it with another file.
void damage_saved_index(Disk& disk, Random& random, TraceSink& traces);

/// Asserts that the group's records give the same state with their saved index as without it.
void check_saved_index(env::RecordStore& records, Disk& disk, GroupId group, etcd::store::StoreObserver& observer,
                       TraceSink& traces);

}  // namespace quorate::sim
