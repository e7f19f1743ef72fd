#pragma once
// The state of a stopped cluster's services, each rebuilt in $TMPDIR from the member with its newest log. Blocking.

#include <memory>
#include <span>
#include <string>

#include "backup/services.h"
#include "backup/storage/scratch_engine.h"
#include "backup/subcommands.h"
#include "server/data/stopped_cluster.h"

namespace quorate::backup_cli {

class StoppedState {
 public:
  struct Rebuilt {
    backup::Part part;      ///< the service's name, timeline, position and version
    Status has_all_writes;  ///< an error only if lost writes are accepted
  };

  explicit StoppedState(bool accepts_lost_writes) : accepts_lost_writes_(accepts_lost_writes) {}
  [[nodiscard]] Status open(std::span<const std::string> data_dirs);

  [[nodiscard]] const std::vector<GroupId>& groups() const { return groups_; }
  [[nodiscard]] bool has(const Service& service) const { return !service.first_group_in(groups_).is_none(); }
  /// Fails for TiKV's key spaces, of which a member has only some ranges.
  [[nodiscard]] Result<Rebuilt> rebuild(const Service& service);
  /// The records of a rebuilt service.
  [[nodiscard]] std::unique_ptr<env::RecordCursor> scan(const Service& service);

 private:
  [[nodiscard]] Result<server::StoppedCluster::NewestLog> newest_log_of(const Service& service);

  const bool accepts_lost_writes_;
  server::StoppedCluster cluster_;
  std::vector<GroupId> groups_;
  backup::ScratchEngine engine_;
};

/// `quorate backup create --data-dir`.
[[nodiscard]] Status back_up_stopped_members(backup::ObjectStore& store, const Options& options);

}  // namespace quorate::backup_cli
