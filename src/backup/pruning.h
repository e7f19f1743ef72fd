#pragma once
// Carries out retention: gathers the facts for retention.h, and deletes what has expired.
//
// Invariants:
//   1. Nothing is deleted until the backups that displace it were read back. The newest ones are read again.
//   2. A backup that cannot be read or deleted does not stop the others.
//   3. A parent is deleted only after its children.
//   4. It needs no free space.
// Blocking.

#include <optional>
#include <string>
#include <vector>

#include "backup/retention.h"

namespace quorate::backup {

struct Pruned {
  std::map<std::string, KeepReason> kept{};
  std::vector<std::string> deleted{};
  Status status{};  ///< the first failure
};

/// Also deletes the remains of backups that were abandoned a day ago. Afterwards, `catalog` has the kept backups,
/// with the results of check_snapshots().
[[nodiscard]] Pruned prune(ObjectStore& store, Catalog& catalog, const Retention& keep, Present now,
                           bool is_dry_run = false);

/// Fails if the backup does not exist, or if another one needs it.
[[nodiscard]] Status check_removable(const Catalog& catalog, const std::string& backup);

}  // namespace quorate::backup
