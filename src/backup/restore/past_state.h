#pragma once
// Finds an operator's target in a repository, and rebuilds the state of a service there. Blocking.

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "backup/replay.h"
#include "backup/restore_point.h"
#include "backup/service.h"
#include "backup/target.h"

namespace quorate::backup {

/// The backups that an operator means.
struct Selection {
  std::string repository{};             ///< its location, for errors
  std::vector<std::string> services{};  ///< empty: all
  std::string timeline{};               ///< empty: any
  Target target{};
  std::function<void(const std::string& warning)> warn = [](const std::string&) {};
};

/// The windows of the selected timeline and services, and of `backup` if that is set. Fails if there is none.
[[nodiscard]] Result<Catalog> select_backups(ObjectStore& store, const Selection& wanted,
                                             const std::string& backup = {});
/// The one timeline among `all` that has the target, with the logs from there on.
[[nodiscard]] Result<Catalog> select_timeline(ObjectStore& store, const Catalog& all, const Selection& wanted);

class PastState {
 public:
  PastState(ObjectStore& store, const Service& service, GroupId group, env::RecordStore& records)
      : state(service.make_state(group, records)), replay(store, *state), version_text_(service.version_text) {}

  /// Loads the point's snapshot, unless one is loaded, and replays the log. Errors name the nearest restorable point.
  [[nodiscard]] Status go_to(const Catalog& catalog, const RestorePoint& point);

  const std::unique_ptr<group::OfflineState> state;
  Replay replay;

 private:
  decltype(Service::version_text) version_text_;
};

/// If the error is damage after the entry `intact`, adds the nearest restorable point to it.
[[nodiscard]] std::unexpected<Error> with_advice(Error error, const Catalog& catalog, const RestorePoint& point,
                                                 LogIndex intact = {});

}  // namespace quorate::backup
