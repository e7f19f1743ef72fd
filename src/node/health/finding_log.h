#pragma once
// Turns the findings about one node into lines for its log. It gets a report about once a second, and returns the
// conditions that began or ended. A condition is a finding that lasts.
//
// Invariants:
//   1. There is one event when a condition begins and one when it ends, and none between.
//   2. The same condition begins at most once a minute, however often it changes.
//   3. If a report no longer has the information to evaluate a condition, the condition ends without an event. For
//      example, only the leader knows which members are behind. So does "nearly full", if it turns into "full".
// Pure: the caller has the clock. Owned by the node.

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "node/health/report.h"

namespace quorate::health {

struct ConditionEvent {
  Finding finding;  ///< the newest finding of this condition
  bool is_over = false;
  Instant since;  ///< when the condition began
};

class FindingLog {
 public:
  static constexpr Duration kRepeatInterval = std::chrono::minutes(1);
  static constexpr Duration kSilence = std::chrono::seconds(3);  ///< grace period for a disconnected member to restart

  explicit FindingLog(Duration election_timeout) : election_timeout_(election_timeout) {}

  /// The conditions that began or ended since the last call. `now` must not decrease.
  [[nodiscard]] std::vector<ConditionEvent> observe(Instant now, const NodeReport& report);
  /// The reported conditions that have not ended.
  [[nodiscard]] std::vector<Finding> present() const;

 private:
  struct State {
    Finding finding;
    std::optional<Instant> since;     ///< when the condition began; none if it does not hold now
    std::optional<Instant> reported;  ///< when its start was last reported
    bool is_reported = false;         ///< the condition's start was reported, but not yet its end
  };

  /// How long a finding must last before it is logged.
  [[nodiscard]] Duration grace_period_of(const Finding& finding, const NodeReport& report) const;

  const Duration election_timeout_;
  std::map<std::string, State> states_;  ///< keyed by Finding::resolved_message
};

}  // namespace quorate::health
