#pragma once
// Finds the payloads of a group's entries on a node's disk, for a fault that damages specific entries.
//
// Pure. Reads the log's files as recovery does (docs/internals/formats/log.md). But it does not know where an earlier
// recovery truncated the log, so it may also find removed entries.

#include <cstdint>
#include <map>
#include <string>

#include "base/ids.h"
#include "consensus/contract/entry.h"
#include "simulator/world/disk.h"

namespace quorate::sim {

struct LoggedPayload {
  Term term;         ///< the entry's term
  std::string path;  ///< the segment's file
  std::uint64_t offset = 0;
  std::uint32_t size = 0;
  consensus::EntryKind kind = consensus::EntryKind::noop;
  bool is_in_last_batch = false;  ///< if this payload is damaged, recovery cannot trust the whole last batch
};

/// The entries in the group's log, by index.
[[nodiscard]] std::map<LogIndex, LoggedPayload> logged_payloads(Disk& disk, GroupId group);

}  // namespace quorate::sim
