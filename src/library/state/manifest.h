#pragma once
// The manifest: a record that names the saved state from which log replay starts. A group has one per generation.
//
// Invariants:
//   1. A manifest is written only after its files are durable. Older files are removed only after the manifest is
//      durable.
//   2. An on-disk state machine may have committed more than its manifest says, but never less.
// Format: docs/internals/formats/library.md.

#include <cstdint>

#include "base/ids.h"
#include "base/result.h"
#include "env/record_store.h"
#include "group/state_machine/record_space.h"

namespace quorate::library {

struct Manifest {
  LogIndex index{};  ///< none: the state machine starts empty, regardless of its files
  bool is_on_disk = false;
  bool is_damaged = false;  ///< the files could not be loaded; each start checks them again
};

/// Returns an empty manifest if there is no record.
[[nodiscard]] Result<Manifest> read_manifest(env::RecordStore& records, group::RecordSpace space);
void put_manifest(env::RecordBatch& batch, group::RecordSpace space, const Manifest& manifest);
[[nodiscard]] Status write_manifest(env::RecordStore& records, group::RecordSpace space, const Manifest& manifest);

}  // namespace quorate::library
