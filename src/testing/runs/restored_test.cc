// Runs whose cluster is lost at the end and restored from a backup. They are clean, and detect a damaged backup.

#include <gtest/gtest.h>

#include "consensus/protocols/each_protocol_for_test.h"
#include "testing/runs/run.h"

namespace quorate::sim {
namespace {

class RestoredRuns : public testing::TestWithParam<const consensus::Protocol*> {
 protected:
  static RunSettings settings(std::string_view faults) {
    RunSettings settings = default_settings(3, GetParam()->cores);
    settings.faults = parse_faults(faults);
    EXPECT_TRUE(settings.faults.has_value()) << faults;
    return settings;
  }
};
INSTANTIATE_TEST_SUITE_P(All, RestoredRuns, protocols::each_ordered(), protocols::name_of_case);

TEST_P(RestoredRuns, ContinueAfterTheBackup) {
  const RunResult restored = run(settings("take_backup@1200/2/2,crash@1500/1/60"));
  EXPECT_EQ(restored.violation, "");
  EXPECT_TRUE(restored.was_restored);
}

TEST_P(RestoredRuns, NoticeADamagedBackup) {
  RunSettings begun = settings("none");
  begun.restore_point =
      std::make_shared<RestorePoint>(RestorePoint{.backup = {.file = "no backup"}, .history = {}, .at = {}});
  EXPECT_NE(run(begun).violation.find("the backup"), std::string::npos);
}

}  // namespace
}  // namespace quorate::sim
