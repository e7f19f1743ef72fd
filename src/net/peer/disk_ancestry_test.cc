#include "net/peer/disk_ancestry.h"

#include <gtest/gtest.h>

namespace quorate::peer {
namespace {

/// A disk that can be copied.
struct AncestralDisk {
  /// Starts, and writes `bytes` to the log. Returns what a peer sees.
  SeenStart run(std::uint64_t bytes) {
    static std::uint64_t starts = 0;
    incarnation = incarnation.next();
    codec::Writer stored;
    ancestry.write(stored);
    codec::Reader reader(stored.view());
    ancestry = DiskAncestry::read(reader);
    ancestry.add_start({incarnation, 1, ++starts}, log_end);
    if (bytes != 0) {
      ancestry.note_written(log_end += bytes);
    }
    return {incarnation, starts, ancestry.progress()};
  }

  DiskAncestry ancestry;
  Incarnation incarnation;
  std::uint64_t log_end = 0;
};

TEST(DiskAncestry, ASoundDiskLacksNothingAfterAnyNumberOfStarts) {
  for (const std::uint64_t bytes : {0U, 10U}) {
    AncestralDisk disk;
    const SeenStart seen = disk.run(10);
    for (std::size_t i = 0; i < 3 * DiskAncestry::kMaxStarts; ++i) {
      EXPECT_FALSE(disk.ancestry.lacks(disk.run(bytes)));
      ASSERT_FALSE(disk.ancestry.lacks(seen)) << i;
    }
  }
}

TEST(DiskAncestry, ACrashLoopDoesNotHideAnOldCopy) {
  AncestralDisk disk;
  disk.run(10);
  AncestralDisk copy = disk;
  const SeenStart seen = disk.run(0);
  for (std::size_t i = 0; i < 3 * DiskAncestry::kMaxStarts; ++i) {
    copy.run(0);
    ASSERT_TRUE(copy.ancestry.lacks(seen)) << i;
  }
}

TEST(DiskAncestry, LaterWritesDoNotHideTheCopyOfARunningNode) {
  AncestralDisk copy;
  SeenStart seen = copy.run(10);
  ++seen.progress.position;
  copy.run(100);
  copy.run(100);
  EXPECT_TRUE(copy.ancestry.lacks(seen));
}

TEST(DiskAncestry, AnEmptyAncestryHasLostNothing) {
  EXPECT_FALSE(DiskAncestry().has_lost({Incarnation(1), 1}));
  EXPECT_EQ(DiskAncestry().progress(), DiskProgress());
}

TEST(DiskAncestry, KeepsExactlyTheLastStartsThatHaveWritten) {
  AncestralDisk disk;
  std::vector<SeenStart> seen;
  while (seen.size() < DiskAncestry::kMaxStarts) {
    seen.push_back(disk.run(10));
  }
  for (const SeenStart& one : seen) {
    EXPECT_FALSE(disk.ancestry.has_lost(one));
  }
  ++seen.front().progress.position;
  EXPECT_TRUE(disk.ancestry.has_lost(seen.front()));
  disk.run(10);
  EXPECT_FALSE(disk.ancestry.has_lost(seen.front()));
}

TEST(DiskAncestry, AnEndThatDamageHasHiddenStaysUnknown) {
  AncestralDisk disk;
  const SeenStart seen = disk.run(10);
  disk.ancestry.add_start({Incarnation(2)}, std::nullopt);
  disk.ancestry.add_start({Incarnation(3)}, 5);
  EXPECT_FALSE(disk.ancestry.has_lost(seen));
}

TEST(DiskAncestry, FindsALogThatWasRolledBackAlone) {
  AncestralDisk disk;
  const SeenStart seen = disk.run(10);
  disk.run(10);
  disk.log_end = 5;
  disk.run(0);
  EXPECT_TRUE(disk.ancestry.lacks(seen));
}

TEST(DiskAncestry, ARepairRetiresAllEvidenceButNotThatOfTheNextRollback) {
  AncestralDisk disk;
  disk.run(10);
  const AncestralDisk copy = disk;
  const SeenStart of_absent_peer = disk.run(10);
  for (int i = 0; i < 2; ++i) {
    const SeenStart seen = disk.run(10);
    disk = copy;
    disk.run(0);
    ASSERT_TRUE(disk.ancestry.lacks(seen));
    disk.ancestry.begin_repair(seen);
    disk.ancestry.finish_repair();
    EXPECT_FALSE(disk.ancestry.lacks(seen));
    EXPECT_FALSE(disk.ancestry.lacks(of_absent_peer));
  }
}

}  // namespace
}  // namespace quorate::peer
