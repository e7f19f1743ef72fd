#pragma once
// The data directories of stopped members of one cluster, from which a snapshot, an export or a backup is made.
//
// Nothing in the directories is changed. Owned by a command. Blocking.

#include <memory>
#include <span>
#include <string>
#include <vector>

#include "consensus/contract/protocol.h"
#include "server/data/stopped_member.h"

namespace quorate::server {

class StoppedCluster {
 public:
  struct NewestLog {
    StoppedMember& member;
    const wal::RecoveredGroup& log;
    Status has_all_writes;  ///< the error says why acknowledged writes may be missing
  };

  /// `paths` is not empty. Fails if a member is running, or if they belong to different clusters.
  [[nodiscard]] Status open(std::span<const std::string> paths);

  [[nodiscard]] const posix::DataIdentity& identity() const { return members_.front()->identity(); }
  /// The groups of which any member has a log, sorted.
  [[nodiscard]] std::vector<GroupId> groups() const;
  /// Chooses among the logs of `group`, which is one of groups() and runs `protocol`. Fails if one is damaged.
  [[nodiscard]] Result<NewestLog> newest_log_of(GroupId group, const consensus::Protocol& protocol);

 private:
  std::vector<std::unique_ptr<StoppedMember>> members_;
};

/// Adds to the error of NewestLog::has_all_writes what it means, and what to do.
[[nodiscard]] Error explain_missing_writes(const Error& reason);

}  // namespace quorate::server
