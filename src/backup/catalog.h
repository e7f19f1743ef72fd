#pragma once
// The backups in a repository, and the times that each can restore.
//
// Invariants:
//   1. A backup exists once its manifest does. The manifest is written last, and deleted first.
//   2. Each backup has its own log, so the logs of two histories never mix.
// Blocking. Format: docs/internals/formats/backup.md.

#include <compare>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "backup/manifest.h"

namespace quorate::backup {

/// The clocks of two members that both agree with the majority differ by less than this.
inline constexpr std::int64_t kClockSkewMs = 1000;

/// An object with the entries in (after, last]. The log up to it has all writes that were acknowledged by `time_ms`.
struct Segment {
  LogIndex after{};
  LogIndex last{};
  std::int64_t time_ms = 0;

  [[nodiscard]] std::string name(const Part& part) const;
  friend auto operator<=>(const Segment&, const Segment&) = default;
};

/// A part with the log that continues it.
struct Window {
  Part part;                        ///< without its splits, which may be large: see read_part()
  std::vector<Segment> segments{};  ///< without holes; they may overlap
  std::int64_t end_ms = part.time_ms;
  /// If a segment is missing, this is the time of the last segment after the gap.
  std::int64_t lost_until_ms = 0;

  // Set by audit.h.
  std::optional<Error> damage{};
  bool was_read_back = false;
  bool has_failed_verify = false;

  /// Sets the segments and the times, if the part has an archived log.
  [[nodiscard]] Status list_log(ObjectStore& store);

  [[nodiscard]] bool is_restorable() const { return !damage && !has_failed_verify; }
  [[nodiscard]] bool is_whole() const { return is_restorable() && !is_broken(); }
  [[nodiscard]] LogIndex end() const { return segments.empty() ? part.position.index : segments.back().last; }
  [[nodiscard]] bool is_broken() const { return lost_until_ms != 0; }
  [[nodiscard]] bool covers(std::int64_t time_ms) const { return part.time_ms <= time_ms && time_ms <= end_ms; }
};

struct Catalog {
  std::vector<Window> windows;           ///< by ascending Part::time_ms
  std::map<std::string, Error> damaged;  ///< the backups with an unreadable manifest

  bool advises_since = false;  ///< errors name a point as --since of diff and undo takes it

  /// Reads the manifests, but not the logs. Fails if access to all of them fails, as with a wrong key.
  [[nodiscard]] static Result<Catalog> read(ObjectStore& store);
  /// Fails if a manifest that could not be read may be intact.
  [[nodiscard]] Status check_access() const;
  /// Lists the logs that are needed from `since_ms` on, and one earlier log of each service. INT64_MAX: the latest.
  [[nodiscard]] Status list_logs(ObjectStore& store, std::int64_t since_ms = 0);
  [[nodiscard]] const Window* find(const std::string& backup, const std::string& service) const;
  /// The latest window in the series of `next` that is not later than it; null if there is none.
  [[nodiscard]] const Window* last_before(const Part& next) const;
};

[[nodiscard]] Status remove_backup(ObjectStore& store, const std::string& backup);

/// The entries point into `bytes`.
[[nodiscard]] Result<std::vector<Entry>> read_segment(ObjectStore& store, const Part& part, const Segment& segment,
                                                      Buffer& bytes);
/// Like read_segment(), for an object that has been fetched.
[[nodiscard]] Result<std::vector<Entry>> decode_segment(const Part& part, const Segment& segment, ByteView bytes);
/// The leader's time of a command; 0 if the entry has none.
[[nodiscard]] std::int64_t time_of(const Entry& entry);

}  // namespace quorate::backup
