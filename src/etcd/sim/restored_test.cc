// Runs whose cluster is restored from a backup, and runs with a rolling upgrade.

#include <gtest/gtest.h>

#include "consensus/protocols/each_protocol_for_test.h"
#include "etcd/sim/workload.h"

namespace quorate::sim {
namespace {

class RestoredRuns : public testing::TestWithParam<const consensus::Protocol*> {
 protected:
  static RunSettings settings(std::string_view faults) {
    RunSettings settings = etcd_settings(3, GetParam()->cores, OperatorKind::none);
    settings.faults.schedule = parse_faults(faults);
    EXPECT_TRUE(settings.faults.schedule.has_value()) << faults;
    return settings;
  }
};
INSTANTIATE_TEST_SUITE_P(All, RestoredRuns, protocols::each_ordered(), protocols::name_of_case);

TEST_P(RestoredRuns, ContinueAfterTheBackup) {
  const RunResult restored = run(settings("take_backup@1200/2/1,crash@1500/1/60"));
  EXPECT_EQ(restored.violation, "");
  EXPECT_TRUE(restored.was_restored);
}

TEST_P(RestoredRuns, NoticeADamagedBackup) {
  EXPECT_EQ(run_restored(settings("none"), {.backup = {.file = "no backup"}, .history = {}, .at = {}}).checker,
            "a backup");
}

}  // namespace
}  // namespace quorate::sim
