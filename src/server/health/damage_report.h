#pragma once
// Log texts for a damaged log or record store, or data that differ from the other members': what is damaged, what that
// means for each group, and what to do.
//
// Used by the node, on the loop.

#include <string>

#include "base/ids.h"
#include "base/result.h"
#include "consensus/contract/core.h"
#include "etcd/service/corruption_check.h"
#include "server/logging/event_log.h"
#include "server/members/member_names.h"
#include "wal/log.h"

namespace quorate::server {

/// Called at start: reports the unreadable places of the log, up to a few.
void report_damage(const storage::Recovery& recovery, EventLog& log);
/// The record store could not be read (`why`) and was renamed to `aside` in the data directory.
void report_records_laid_aside(const Error& why, const std::string& aside, EventLog& log);
/// Reports a group that has lost data that it once had. Called once at start, and again while the group waits for its
/// repair.
void report_loss(GroupId group, const consensus::CoreStatus& status, EventLog& log);

/// The members' data of one group were compared.
void report_comparison(GroupId group, const service::CorruptionCheck::Report& report, const NameOf& name_of,
                       EventLog& log);

}  // namespace quorate::server
