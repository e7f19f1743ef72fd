#pragma once
// Deletes old backups.
//
// Invariants:
//   1. Backups are counted for each timeline and service, and continuous ones apart from others. So neither an empty
//   new
//      cluster nor a partial backup displaces a good one.
//   2. A backup counts only if it was read back. The newest one is read each time.
//   3. The parent of a kept part is kept, and so are parts from before a rollback, while they have the longer log.
// Blocking.

#include <optional>
#include <set>
#include <string>

#include "node/archive/catalog.h"

namespace quorate::archive {

struct Retention {
  std::size_t count = 1;
  std::int64_t period_ms = 0;  ///< everything that is needed to go back this far is kept too
  /// Of the backup that was just taken. It is kept even if the clock went back, and displaces only its own kind.
  std::optional<Part> taken{};
  bool is_dry_run = false;
};

/// The backups of the catalog that are no longer needed, and the remains of those that were abandoned a day ago.
[[nodiscard]] Result<std::set<std::string>> expired_backups(ObjectStore& store, const Catalog& catalog,
                                                            const Retention& keep, std::int64_t now_ms);
/// Records whether a restore of the part has worked. If not, the part does not count.
[[nodiscard]] Status record_verdict(ObjectStore& store, const Part& part, bool is_intact);

}  // namespace quorate::archive
