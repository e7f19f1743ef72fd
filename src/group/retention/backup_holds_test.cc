#include "group/retention/backup_holds.h"

#include <gtest/gtest.h>

namespace quorate::group {
namespace {

class BackupHoldsTest : public ::testing::Test {
 protected:
  using Indexes = std::vector<std::uint64_t>;

  void note(const std::string& backup, std::uint32_t repository, std::uint64_t archived, bool is_up_to_date = true) {
    holds_.note(GroupId(1), {backup, repository, LogIndex(archived), is_up_to_date}, now_);
  }
  void wait(int minutes) { now_ = now_ + std::chrono::minutes(minutes); }
  [[nodiscard]] Indexes held() const {
    Indexes indexes;
    for (const LogHold& hold : holds_.of(GroupId(1), now_)) {
      indexes.push_back(hold.after.value());
    }
    return indexes;
  }

  Instant now_;
  BackupHolds holds_{"", now_};
};

TEST_F(BackupHoldsTest, OnlyABackupOfTheSameRepositoryTakesOver) {
  note("old", 1, 10);
  note("other", 2, 11);
  wait(30);
  note("new", 1, 20);
  EXPECT_EQ(held(), (Indexes{10, 11, 20})) << "the old backup may be about to catch up";
  wait(1);
  note("new", 1, 21);
  EXPECT_EQ(held(), (Indexes{11, 21}));
}

TEST_F(BackupHoldsTest, NothingDisplacesAWaitingBackup) {
  note("waiting", 1, 10);
  for (int i = 0; i < 20; ++i) {
    note("failed " + std::to_string(i), 1, 20, false);
    note("other " + std::to_string(i), 2, 30);
  }
  EXPECT_EQ(held().front(), 10U);
  EXPECT_EQ(held().size(), BackupHolds::kMaxPerGroup);
}

TEST_F(BackupHoldsTest, ARestartHoldsTheWholeLogUntilTheBackupIsBack) {
  note("backup", 1, 10);
  const std::string stored = holds_.encode();
  holds_ = BackupHolds(stored, now_);
  EXPECT_EQ(held(), Indexes{0});
  EXPECT_TRUE(holds_.of(GroupId(2), now_).empty());
  note("backup", 1, 11);
  EXPECT_EQ(holds_.encode(), stored) << "progress causes no write";
  wait(1);
  note("backup", 1, 12);
  EXPECT_EQ(held(), Indexes{12});
}

TEST_F(BackupHoldsTest, AHoldEndsByAge) {
  note("backup", 1, 10);
  wait(59);
  EXPECT_FALSE(holds_.expire(now_, std::chrono::hours(1)));
  wait(1);
  EXPECT_TRUE(holds_.expire(now_, std::chrono::hours(1)));
  EXPECT_EQ(holds_.encode(), "");
}

}  // namespace
}  // namespace quorate::group
