#pragma once
// Notices about a damaged log: what is damaged, what that means for each group, and what to do.

#include "base/ids.h"
#include "consensus/contract/core.h"
#include "node/context/node_context.h"
#include "wal/log.h"

namespace quorate::node {

/// Reports the recovery of the log, with the first few unreadable locations.
void report_damage(const wal::Recovery& recovery, const Notify& notify);
/// Logs an error if this node's replica of `group` has lost data to log damage and has not been repaired yet.
void report_loss(GroupId group, const consensus::CoreStatus& status, const Notify& notify);

}  // namespace quorate::node
