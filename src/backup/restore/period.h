#pragma once
// Finds the two points for an operator's --since and --until. The catalog has one timeline. Blocking.

#include <string>

#include "backup/target.h"

namespace quorate::backup {

struct Period {
  RestorePoint first;
  RestorePoint last;
};

/// Fails unless both targets can be restored.
[[nodiscard]] Result<Period> find_period(ObjectStore& store, const Catalog& catalog, const std::string& service,
                                         const Target& since, const Target& until);
/// Like find_period(), but a time that no backup has is replaced by the nearest point inside the period.
[[nodiscard]] Result<Period> find_period_within(ObjectStore& store, const Catalog& catalog, const std::string& service,
                                                const Target& since, const Target& until);

}  // namespace quorate::backup
