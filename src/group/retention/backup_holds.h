#pragma once
// The backups that archive the logs of a node's groups, and how far each has come.
//
// Invariants:
// 1. No hold needs a release, because commands get killed. It ends by age, or when a later backup has taken over.
// 2. Only groups and repositories are stored, which rarely change. After a restart, they hold all that the log has.
// Owned by the host, on the node's loop; reads no clock. Format: docs/internals/formats/known_incarnations.md.

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "group/retention/log_retention.h"

namespace quorate::group {

struct BackupProgress {
  std::string backup{};          ///< the backup's id
  std::uint32_t repository = 0;  ///< equal for backups that succeed each other
  LogIndex archived{};
  /// True if the backup has just stored all committed entries.
  bool is_up_to_date = false;
};

class BackupHolds {
 public:
  static constexpr std::size_t kMaxPerGroup = 8;
  /// A hold ends after this long a silence, if another backup of its repository has worked meanwhile.
  static constexpr Duration kTakeoverTime = std::chrono::minutes(1);

  /// `stored` is empty, or a result of encode().
  BackupHolds(ByteView stored, Instant now);

  void note(GroupId group, const BackupProgress& progress, Instant now);
  /// Returns true if a hold has ended.
  bool expire(Instant now, Duration max_absence);
  [[nodiscard]] std::vector<LogHold> of(GroupId group, Instant now) const;
  [[nodiscard]] std::string encode() const;

 private:
  struct Hold {
    std::string backup{};  ///< empty if the hold is from before the restart
    std::uint32_t repository = 0;
    LogIndex archived{};
    Instant began{};
    Instant heard{};
    bool has_worked = false;
  };

  static void make_room(std::vector<Hold>& holds);

  std::map<GroupId, std::vector<Hold>> holds_;
};

}  // namespace quorate::group
