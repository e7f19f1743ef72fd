#pragma once
// The one record that a group has for each generation. It names the saved state after which the log is replayed.
//
// Invariants:
//   1. A mark is written only after its files are durable. Older files are removed only after the mark is durable.
//   2. A machine on disk may have committed more than its mark says, but never less.
// Format: docs/internals/formats/library.md.

#include <cstdint>

#include "base/ids.h"
#include "base/result.h"
#include "env/record_store.h"
#include "group/machine/record_space.h"

namespace quorate::library {

struct Mark {
  LogIndex index{};  ///< none: the machine begins empty, whatever files there are
  bool is_on_disk = false;
  bool is_damaged = false;  ///< the files could not be loaded; each start checks them again
};

/// An empty mark if there is no record.
[[nodiscard]] Result<Mark> read_mark(env::RecordStore& records, state::RecordSpace space);
void put_mark(env::RecordBatch& batch, state::RecordSpace space, const Mark& mark);
[[nodiscard]] Status write_mark(env::RecordStore& records, state::RecordSpace space, const Mark& mark);

}  // namespace quorate::library
