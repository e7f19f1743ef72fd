#pragma once
// Finds an operator's target in a repository, and rebuilds the state of a service there. Blocking.

#include <memory>
#include <string>

#include "backup/replay.h"
#include "backup/restore_point.h"
#include "backup/services.h"
#include "backup/subcommands.h"

namespace quorate::backup_cli {

/// The windows that `timeline`, --services and `backup` select. Fails if there is none.
[[nodiscard]] Result<backup::Catalog> select_backups(backup::ObjectStore& store, const Options& options,
                                                     const std::string& timeline, const std::string& backup = {});
/// The one timeline that has Options::target, with the logs from there on.
[[nodiscard]] Result<backup::Catalog> select_timeline(backup::ObjectStore& store, const Options& options,
                                                      const std::string& timeline);
[[nodiscard]] Result<backup::Catalog> select_timeline(backup::ObjectStore& store, const backup::Catalog& all,
                                                      const Options& options, const std::string& timeline);

class PastState {
 public:
  PastState(backup::ObjectStore& store, const Service& service, GroupId group, env::RecordStore& records)
      : state(service.make_state(group, records)), replay(store, *state) {}

  /// Loads the point's snapshot, unless one is loaded, and replays the log. Errors name the nearest restorable point.
  [[nodiscard]] Status go_to(const backup::Catalog& catalog, const backup::RestorePoint& point);

  const std::unique_ptr<group::OfflineState> state;
  backup::Replay replay;
};

/// If the error is damage after the entry `intact`, adds the nearest restorable point to it.
[[nodiscard]] std::unexpected<Error> with_advice(Error error, const backup::Catalog& catalog,
                                                 const backup::RestorePoint& point, LogIndex intact = {});

}  // namespace quorate::backup_cli
