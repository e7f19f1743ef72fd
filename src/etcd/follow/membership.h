#pragma once
// Adds the follower to etcd as a learner, and removes it again. Each function can be repeated after any crash.

#include <cstdint>
#include <string>
#include <vector>

#include "etcd/follow/interfaces.h"
#include "etcd/follow/spool.h"
#include "etcd/follow/state_file.h"

namespace quorate::etcd::follow {

/// The alarm that makes etcd refuse all changes of keys and leases.
[[nodiscard]] inline store::Alarm fence_of(std::uint64_t learner) { return {learner, wire::AlarmRequest::corrupt}; }

/// Checks that a follower at `peer_url` can join, without changing anything. Returns what joining will change, one
/// sentence each.
[[nodiscard]] Result<std::vector<std::string>> check_join(Etcd& etcd, const std::string& peer_url, env::DiskSpace disk,
                                                          const SpoolOptions& spool);

/// Adds the learner, unless the state file says that it was added. In a new directory, call check_join() first.
[[nodiscard]] Result<FollowerState> join(Etcd& etcd, env::FileSystem& files, const std::string& peer_url);

/// Fails with `foreign` if the learner was promoted or removed.
[[nodiscard]] Status check_learner(Etcd& etcd, const FollowerState& state);

/// Removes the learner, if it is a member. The fence stays.
[[nodiscard]] Status remove_learner(Etcd& etcd, const FollowerState& state);

/// Undoes everything: abandons the standby, disarms the fence and removes the learner. It never disarms the fence while
/// the standby may have ended. No follower may be running.
[[nodiscard]] Status give_up(Etcd& etcd, StandbyCluster& standby, env::FileSystem& files);

}  // namespace quorate::etcd::follow
