#include "node/health/backup_status.h"

#include <gtest/gtest.h>

namespace quorate::health {
namespace {

TEST(BackupStatus, AFailureLastsUntilItsReporterSucceedsOrItExpires) {
  BackupStatus status;
  status.on_failures("a", {{BackupTask::retention, "two\nlines"}}, 100, 1000);
  status.on_failures("b", {}, 100, 1000);
  ASSERT_EQ(status.failure_findings(1099).size(), 1U);
  EXPECT_EQ(status.failure_findings(1099)[0].headline, "the backup's retention fails: two?lines");
  EXPECT_TRUE(status.failure_findings(1100).empty());
  status.on_failures("a", {}, 100, 1001);
  EXPECT_TRUE(status.failure_findings(1001).empty());
}

TEST(BackupStatus, AReportFromAFastClockExpires) {
  BackupStatus status;
  status.on_failures("a", {{BackupTask::log, "down"}}, 100, 9000);
  status.on_failures("b", {}, 100, 1000);
  EXPECT_TRUE(status.failure_findings(1100).empty());
}

TEST(BackupStatus, TheOldestReporterIsDroppedAndUnknownTasksAreIgnored) {
  BackupStatus status;
  status.on_failures("oldest", {{BackupTask::log, "down"}}, 100, 0);
  for (std::size_t i = 0; i < BackupStatus::kMaxReporters; ++i) {
    EXPECT_EQ(status.failure_findings(1).size(), 1U);
    status.on_failures(std::to_string(i), {{BackupTask{99}, "of a later version"}}, 100, 1);
  }
  EXPECT_TRUE(status.failure_findings(1).empty());
}

}  // namespace
}  // namespace quorate::health
