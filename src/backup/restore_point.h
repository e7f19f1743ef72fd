#pragma once
// Finds the backup and the log index for what an operator wants to restore. The catalog has one timeline.
//
// Invariant: a target that cannot be reached exactly is refused, and never replaced by an earlier one. The error for an
// ambiguous target lists every choice, with what it lacks. Blocking.

#include <optional>
#include <string>

#include "backup/catalog.h"

namespace quorate::backup {

struct RestorePoint {
  const Window* window = nullptr;
  LogIndex index{};
  std::int64_t time_ms = 0;
  std::optional<std::int64_t> version{};  ///< if set, the replay ends there; the other fields are upper bounds

  [[nodiscard]] static RestorePoint start_of(const Window& one) {
    return {&one, one.part.position.index, one.part.time_ms};
  }
  [[nodiscard]] static RestorePoint end_of(const Window& one) { return {&one, one.end(), one.end_ms}; }
};

[[nodiscard]] Result<RestorePoint> latest_point(const Catalog& catalog, const std::string& service);
/// The state after all commands up to `time_ms`. A service without a log gets its last snapshot before that time.
[[nodiscard]] Result<RestorePoint> point_at_time(ObjectStore& store, const Catalog& catalog, const std::string& service,
                                                 std::int64_t time_ms);
[[nodiscard]] Result<RestorePoint> point_at_version(const Catalog& catalog, const std::string& service,
                                                    std::int64_t version);

/// A sentence with the flags for the restorable point that is nearest to `time_ms`.
[[nodiscard]] std::string nearest_point(const Catalog& catalog, std::int64_t time_ms);
/// The catalog without what follows `intact` in the damaged window. If that is none, without the window's backup.
[[nodiscard]] Catalog without_damage(Catalog catalog, const Part& damaged, LogIndex intact);

}  // namespace quorate::backup
