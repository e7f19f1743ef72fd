#pragma once
// A problem of a cluster or of a member: its description, its impact, and advice. A value type.

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"

namespace quorate::health {

enum class Urgency : std::uint8_t {
  now,    ///< clients are refused, or data is at risk
  soon,   ///< clients notice nothing yet; one more failure may change that
  later,  ///< an anomaly without immediate risk
};

struct Finding {
  Urgency urgency = Urgency::soon;
  std::string kind{};      ///< machine-readable name, such as "disk_slow"
  std::string headline{};  ///< one line, with the names of the members
  std::string impact{};
  std::string advice{};
  /// The line that is logged once the problem is resolved. It contains no changing numbers, so it also serves as the
  /// problem's key. If it is empty, the problem is never logged.
  std::string resolved_message{};
  std::string service{};  ///< empty: it concerns no single service
  NodeId member{};        ///< none: it concerns no single member
  /// The advice names the server's flags, commands or documents, so the library does not log it. It is not encoded.
  bool is_server_advice = false;
  /// The action for members that never return, which is also the end of `advice`. Empty if there is none.
  std::string last_resort{};

  friend bool operator==(const Finding&, const Finding&) = default;
};

/// The kind of the finding that describes a standby of another system. It is the only finding that is not a problem.
inline constexpr std::string_view kStandbyFinding = "standby";
inline constexpr std::string_view kBackupFinding = "backup_overdue";
inline constexpr std::string_view kBackupFailureFinding = "backup_failing";

/// The kinds of the alarms with which a service says that some of its groups cannot serve their keys.
inline constexpr std::array<std::string_view, 3> kGroupOutageFindings{"ranges_no_majority", "ranges_no_leader",
                                                                      "ranges_lost_child"};

/// The kinds of the findings in NodeReport::history.
inline constexpr std::string_view kRollbackFinding = "disk_rolled_back";
inline constexpr std::string_view kForkFinding = "history_forked";
inline constexpr std::string_view kQuarantineFinding = "member_quarantined";
inline constexpr std::string_view kRejoinFinding = "member_rejoining";
/// One of those has left a service without a leader. Finding::member has the newest disk.
inline constexpr std::string_view kNewestDiskFinding = "newest_disk";

/// Sorts the most urgent findings first. Findings of equal urgency keep their order.
inline void sort_by_urgency(std::vector<Finding>& findings) {
  std::ranges::stable_sort(findings, {}, &Finding::urgency);
}

/// The headline of a "member_silent" finding, without the link's error that may follow it.
[[nodiscard]] inline std::string unreachable_headline(const std::string& member_name) {
  return "member " + member_name + " is unreachable";
}

}  // namespace quorate::health
