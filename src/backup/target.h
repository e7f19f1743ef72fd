#pragma once
// The target of a restore: its cluster, its point for each service, and the versions of the new cluster.
//
// Invariant: a target that could mean two clusters is refused. Blocking.

#include <optional>
#include <string>

#include "backup/restore_point.h"

namespace quorate::backup {

/// A point in a repository. Without any field, the latest one.
struct Target {
  std::string backup{};  ///< alone: its snapshots. Otherwise no other backup is used
  std::optional<std::int64_t> time_ms{};
  std::optional<std::int64_t> revision{};
  std::optional<std::int64_t> zxid{};
  bool is_end = false;  ///< the end of the log of `backup`

  [[nodiscard]] bool needs_log() const { return time_ms || revision || zxid || is_end; }
};

/// The timeline of the target's backup, or the only one; empty if there is none. A time never selects a timeline: the
/// intended cluster may have no backup of that time, while another one has.
[[nodiscard]] Result<std::string> choose_timeline(const Catalog& all, const Target& target);
/// The argument for Catalog::list_logs().
[[nodiscard]] std::int64_t logs_needed_since_ms(const Catalog& catalog, const Target& target);

/// The catalog has one timeline.
[[nodiscard]] Result<RestorePoint> find_point(ObjectStore& store, const Catalog& catalog, const std::string& service,
                                              const Target& target);
/// The point for a further service, after the target's revision or zxid was found at the backup and time in `reached`.
[[nodiscard]] Result<RestorePoint> find_point_beside(ObjectStore& store, const Catalog& catalog,
                                                     const std::string& service, const Target& target,
                                                     const Target& reached);

inline constexpr int kMaxBumps = 10'000;
/// The number of bumps of size `step` that take any version of the service in `timeline` beyond those of all
/// timelines. Half a step is left for the writes that no snapshot has. The result may exceed kMaxBumps by one.
[[nodiscard]] int bumps_needed(const Catalog& all, const std::string& timeline, std::string_view service,
                               std::int64_t step);

}  // namespace quorate::backup
