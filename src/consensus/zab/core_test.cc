#include "consensus/zab/core.h"

#include <gtest/gtest.h>

namespace quorate::zab {
namespace {

EntryId end(std::uint64_t epoch, std::uint64_t index) { return {LogIndex(index), Term(epoch)}; }

TEST(zab_histories, are_ordered_by_epoch_and_then_by_index) {
  EXPECT_TRUE(is_newer(end(3, 1), end(2, 9)));
  EXPECT_TRUE(is_newer(end(2, 10), end(2, 9)));
  EXPECT_FALSE(is_newer(end(2, 9), end(2, 9)));
  EXPECT_TRUE(is_newer(end(1, 1), {}));
  EXPECT_FALSE(is_newer(end(1, std::uint64_t{1} << 40), end(2, 1))) << "no counter runs over into the epoch (Z-12)";
}

/// A prospective leader that has seen epoch 7 chooses 8.
TEST(zab_discovery, the_new_epoch_is_above_all_that_were_told) {
  consensus::CoreConfig config;
  config.self = NodeId(1);
  config.incarnation = Incarnation(1);
  config.initial_membership.voters = {NodeId(1), NodeId(2), NodeId(3)};
  ZabCore core(config, {});
  core.step({}, consensus::TimerFired{consensus::TimerKind::election});
  const Buffer response = encode(NotificationResponse{.term = Term(7), .requested = Term(), .granted = true});
  core.step({}, consensus::Receive{.from = NodeId(2), .message = response.view(), .entries = {}});
  EXPECT_EQ(core.status().role, consensus::Role::candidate);
  EXPECT_EQ(core.status().term, Term(8));
}

}  // namespace
}  // namespace quorate::zab
