#pragma once
// Takes etcd's quorum away for good: removes all members but the leader, adds a voter that cannot exist, and makes the
// leader step down. Without a leader, etcd renews no lease and serves no linearizable read, however often it restarts.
//
// Invariants:
//   1. The member that is kept has every committed entry, and the state file names it before etcd is changed.
//   2. Each change is preceded by a check that the alarm is still up.
// Pure. docs/internals/design/backups.md#migrating-from-a-running-etcd has the reasons.

#include <optional>
#include <string>
#include <string_view>

#include "etcd/follow/interfaces.h"
#include "etcd/follow/state_file.h"

namespace quorate::etcd::follow {

/// Nothing can listen on port 0.
inline constexpr std::string_view kAbsentVoterUrl = "https://127.0.0.1:0";

/// Directs the calls to etcd's leader, or to the member that the fence has kept.
[[nodiscard]] Result<Etcd::LocalStatus> connect_to_leader(Etcd& etcd);

/// Takes the next step. Once etcd can never have a leader again, returns the status of its last member.
[[nodiscard]] Result<std::optional<Etcd::LocalStatus>> remove_quorum(Etcd& etcd, EtcdLog& log, env::FileSystem& files,
                                                                     FollowerState& state);

[[nodiscard]] std::unexpected<Error> alarms_changed();
/// Tells the operator how etcd regains its quorum.
[[nodiscard]] std::string way_back(const FollowerState& state);

}  // namespace quorate::etcd::follow
