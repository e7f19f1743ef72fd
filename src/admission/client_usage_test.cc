#include "admission/client_usage.h"

#include <gtest/gtest.h>

namespace quorate::admission {
namespace {

TEST(UsageRights, AServiceWithItsOwnRuleIgnoresRoot) {
  for (const bool is_root : {false, true}) {
    const UsageRights rights{.is_root = is_root, .own_rules = {{"tree", !is_root}}};
    UsageReport report{.rows = {{.service = "store"}, {.service = "tree"}}};
    rights.apply_to(report);
    EXPECT_TRUE(rights.allow_any());
    ASSERT_EQ(report.rows.size(), 1U);
    EXPECT_EQ(report.rows[0].service, is_root ? "store" : "tree");
    EXPECT_EQ(report.withheld, std::vector<std::string>{is_root ? "tree" : "store"});
  }
  EXPECT_FALSE((UsageRights{.own_rules = {{"tree", false}}}).allow_any());
}

}  // namespace
}  // namespace quorate::admission
