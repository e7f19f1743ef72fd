#include "group/conditions/resource_table.h"

#include <string>

#include <gtest/gtest.h>

namespace quorate::group {
namespace {

/// One letter for each pressure, from `none` to `depleted`: admit (.), ration (r) or refuse (!).
std::string verdicts_of(Resource resource, WriteKind kind) {
  std::string letters;
  for (int level = 0; level <= static_cast<int>(Pressure::depleted); ++level) {
    const Shortage shortage{resource, static_cast<Pressure>(level)};
    const Decision decision = decide(shortage, kind);
    letters += ".r!"[static_cast<int>(decision.verdict)];
    EXPECT_EQ(decision.reason, decision.verdict == Verdict::admit ? Shortage() : shortage);
  }
  return letters;
}

TEST(ResourceTable, HasAVerdictForEachResourcePressureAndKind) {
  using enum WriteKind;
  const struct {
    WriteKind kind;
    const char* disk;
    const char* others;
  } rows[] = {
      {growth, ".r!!!!", ".r!!!!"},      {admitted_growth, "..!!!!", "..!!!!"},
      {rewrite, "..r!!!", "...!!!"},     {essential_rewrite, "..rr!!", "...rrr"},
      {replication, "...rr!", "...rrr"}, {needed_replication, ".....!", "......"},
      {snapshot, "..!!!!", "......"},    {needed_snapshot, "....!!", "......"},
  };
  for (const auto& row : rows) {
    SCOPED_TRACE(static_cast<int>(row.kind));
    EXPECT_EQ(verdicts_of(Resource::disk, row.kind), row.disk);
    EXPECT_EQ(verdicts_of(Resource::inodes, row.kind), row.others);
    EXPECT_EQ(verdicts_of(Resource::memory, row.kind), row.others);
  }
}

TEST(ResourceTable, TheFirstOfEqualVerdictsGivesTheReason) {
  const Decision disk{Verdict::ration, {Resource::disk, Pressure::full}};
  const Decision memory{Verdict::ration, {Resource::memory, Pressure::full}};
  const Decision inodes{Verdict::refuse, {Resource::inodes, Pressure::full}};
  EXPECT_EQ(stricter(disk, memory), disk);
  EXPECT_EQ(stricter(disk, inodes), inodes);
  EXPECT_EQ(stricter(inodes, disk), inodes);
}

}  // namespace
}  // namespace quorate::group
