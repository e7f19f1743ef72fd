#include "consensus/leadership/membership_change_validation.h"

#include <gtest/gtest.h>

#include "consensus/contract/membership_codec.h"

namespace quorate::consensus {
namespace {

TEST(membership_change_validation, a_target_may_have_as_many_voters_as_can_be_encoded) {
  Membership target;
  for (std::uint64_t node = 1; node <= kMaxMembers; ++node) {
    target.voters.emplace_back(node);
  }
  EXPECT_TRUE(is_valid_target(target));
  target.voters.emplace_back(kMaxMembers + 1);
  EXPECT_FALSE(is_valid_target(target));
}

}  // namespace
}  // namespace quorate::consensus
