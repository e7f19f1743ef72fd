#pragma once
// etcd's part in the migration of an earlier release's data directory (server/old_data.h). Blocking.

#include <string>

#include "base/result.h"
#include "migration/peers.h"
#include "server/config/options.h"
#include "server/data/stopped_member.h"
#include "server/logging/event_log.h"

namespace quorate::etcd {

/// The peer URLs that the store's records have for `member`; empty if there are none, or they are unreadable.
[[nodiscard]] std::string read_peer_urls(const server::StoppedMember& stopped, NodeId member);

/// Does nothing unless the directory has the several stores of release 0.2. Otherwise it waits for all members, and
/// replaces the data with one store (merged_stores.h) of a cluster with a new id. The old data is set aside.
///
/// The members may have stopped at different indexes, so all take each store from the member with the newest log of it.
/// None replaces its data before all have built the same result. Until then the old release can still start.
[[nodiscard]] Status merge_multiple_stores(const server::MemberOptions& options, migration::Peers& peers,
                                           server::EventLog& log);

}  // namespace quorate::etcd
