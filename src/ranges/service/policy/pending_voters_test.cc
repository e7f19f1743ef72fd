#include "ranges/service/policy/pending_voters.h"

#include <gtest/gtest.h>

namespace quorate::ranges {
namespace {

TEST(PendingVoters, AVoterIsPendingFromALagOfATimeoutUntilItHasCaughtUp) {
  constexpr std::chrono::seconds kTimeout(10);
  constexpr struct {
    const char* description;
    int second;
    std::uint64_t last, match;
    bool is_behind, is_pending;
    bool is_in_repair = false;
  } kSteps[] = {
      {"the previous leader has reported it", 1, 5, 0, true, true},
      {"it has caught up", 2, 5, 5, false, false},
      {"a short lag", 11, 8, 5, true, false},
      {"just before the timeout", 20, 9, 7, true, false},
      {"at the timeout", 21, 10, 7, true, true},
      {"the overdue entry is not enough", 22, 12, 9, true, true},
      {"a recent entry is", 23, 12, 10, true, false},
      {"it is being repaired", 24, 12, 12, true, true, true},
  };
  const std::vector voter{NodeId(2)};
  const std::vector<NodeId> nobody;
  PendingVoters pending(voter);
  consensus::CoreStatus status;
  status.membership = {{NodeId(1), NodeId(2)}, {}, {NodeId(3)}};
  for (const auto& step : kSteps) {
    SCOPED_TRACE(step.description);
    status.last = LogIndex(step.last);
    const consensus::MemberProgress progress[] = {{NodeId(2), LogIndex(step.match), {}, step.is_in_repair},
                                                  {NodeId(3), {}, {}}};
    EXPECT_EQ(pending.update(Instant(std::chrono::seconds(step.second)), kTimeout, status, progress),
              step.is_behind ? voter : nobody);
    EXPECT_EQ(pending.voters(), step.is_pending ? voter : nobody);
  }
}

}  // namespace
}  // namespace quorate::ranges
