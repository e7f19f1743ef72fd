#pragma once
// The state of a stopped cluster's services, each rebuilt in $TMPDIR from the member with its newest log. Blocking.

#include <memory>
#include <span>
#include <string>

#include "backup/part.h"
#include "backup/service.h"
#include "backup/storage/scratch_engine.h"
#include "server/data/stopped_cluster.h"

namespace quorate::backup {

class StoppedState {
 public:
  struct Rebuilt {
    Part part;              ///< the service's name, timeline, position and version
    Status has_all_writes;  ///< an error only if lost writes are accepted
  };

  /// `first_service` owns the membership, so its history names the timeline.
  StoppedState(const Service& first_service, bool accepts_lost_writes)
      : first_service_(first_service), accepts_lost_writes_(accepts_lost_writes) {}
  [[nodiscard]] Status open(std::span<const std::string> data_dirs);

  [[nodiscard]] const std::vector<GroupId>& groups() const { return groups_; }
  [[nodiscard]] bool has(const Service& service) const { return !service.first_group_in(groups_).is_none(); }
  /// Fails for a service without one log, of which a member has only some groups.
  [[nodiscard]] Result<Rebuilt> rebuild(const Service& service);
  /// The records of a rebuilt service.
  [[nodiscard]] std::unique_ptr<env::RecordCursor> scan(const Service& service);

 private:
  [[nodiscard]] Result<server::StoppedCluster::NewestLog> newest_log_of(const Service& service);

  const Service first_service_;
  const bool accepts_lost_writes_;
  server::StoppedCluster cluster_;
  std::vector<GroupId> groups_;
  ScratchEngine engine_;
};

}  // namespace quorate::backup
