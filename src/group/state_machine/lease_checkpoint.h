#pragma once
// A lease checkpoint: a command that records the idle times of some leases or sessions. A lease's idle time is a lower
// bound of the time that leaders have waited for its renewal (docs/internals/design/replication.md#lease-expiry).
//
// Pure functions, shared by all state machines that have leases. Format: docs/internals/formats/command.md.

#include <algorithm>
#include <cstdint>

#include "codec/reader.h"
#include "codec/writer.h"
#include "group/state_machine/command.h"

namespace quorate::group {

inline void add_to_checkpoint(codec::Writer& request, std::int64_t id, std::uint64_t idle_ms) {
  request.u64(static_cast<std::uint64_t>(id));
  request.varint(idle_ms);
}

/// True if a checkpoint or an expiry must have no effect, because a later leader may have renewed the lease. `fence` is
/// the term of the last checkpoint that had an effect.
[[nodiscard]] inline bool is_from_deposed_leader(const CommandHeader& header, const EntryId& entry, Term fence) {
  return Term(header.decided) != entry.term || entry.term < fence;
}

/// Calls `save(id, lease)` for each lease that it changes. `leases` maps ids to values with a member `idle_ms`.
void apply_checkpoint(ByteView request, auto& leases, const auto& save) {
  for (codec::Reader in(request); in.ok() && !in.at_end();) {
    const auto found = leases.find(static_cast<std::int64_t>(in.u64()));
    const std::uint64_t idle_ms = in.varint();
    if (in.ok() && found != leases.end()) {
      // The first step is 1 ms, because the lease may have been created again since the checkpoint was proposed.
      found->second.idle_ms = found->second.idle_ms == 0 ? std::min<std::uint64_t>(idle_ms, 1) : idle_ms;
      save(found->first, found->second);
    }
  }
}

}  // namespace quorate::group
