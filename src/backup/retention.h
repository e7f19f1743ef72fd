#pragma once
// Decides which backups are kept, and why. No I/O: pruning.h gathers the facts, and deletes.
//
// A series is the parts of one timeline and service, with continuous ones apart from others.
// Invariants:
//   1. Each series is counted alone, so neither an empty new cluster nor a partial backup displaces a good one.
//   2. Only a part that can be restored displaces another.
//   3. Free space is no input. A full repository loses nothing that an empty one would keep.

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "backup/catalog.h"

namespace quorate::backup {

struct Retention {
  std::size_t count = 1;
  std::int64_t period_ms = 0;  ///< everything that is needed to go back this far is kept too

  // A command that takes backups deletes only its own kind.
  std::string timeline{};  ///< empty: all
  std::optional<bool> is_continuous{};
  std::string current{};  ///< the backup that it has just taken, or is continuing

  [[nodiscard]] bool applies_to(const Part& part) const;
};

/// The present, by clocks of which any one may be wrong. A backup is old only by `earliest_ms`.
struct Present {
  std::int64_t earliest_ms = 0;
  std::int64_t latest_ms = earliest_ms;

  [[nodiscard]] bool is_future(std::int64_t time_ms) const;
};

/// The latest time that the repository confirms. It is the second clock of a command that runs only once. The newest
/// backup may be dated by a wrong clock too, so it advances this time by an hour at most.
[[nodiscard]] std::int64_t confirmed_time_ms(const Catalog& catalog, const Retention& keep);

/// If several apply, the first is given.
enum class KeepReason : std::uint8_t {
  count,
  period,
  before_rollback,
  current,
  parent,
  possible_parent,
  future,
  uncounted,
  out_of_scope,
};
[[nodiscard]] std::string_view reason_text(KeepReason reason);

struct RetentionPlan {
  std::map<std::string, KeepReason> kept;  ///< by backup
  std::set<std::string> expired;
  // The plan is valid only if these are intact. They are indexes in Catalog::windows.
  std::vector<std::size_t> counted;
  std::set<std::size_t> newest;  ///< of each series
};

[[nodiscard]] RetentionPlan plan_retention(const Catalog& catalog, const Retention& keep, Present now);

/// The full part on which the incremental part `next` can build; null if `next` should be full.
[[nodiscard]] const Part* choose_parent(const Catalog& catalog, const Part& next, std::int64_t period_ms);

}  // namespace quorate::backup
