// Restore points and retention, on handmade repositories.

#include <gtest/gtest.h>

#include "group/state_machine/command.h"
#include "node/archive/memory_store_for_test.h"
#include "node/archive/restore_point.h"
#include "node/archive/retention.h"

namespace quorate::archive {
namespace {

class Backups : public testing::Test {
 protected:
  Part add(Part part) {
    part.backup = backup_id(part.time_ms, 0);
    part.service = part.service.empty() ? "s" : part.service;
    PartWriter out(store_, part);
    EXPECT_TRUE(out.add("key", "value") && out.flush() && write_manifest(store_, {out.part}));
    return out.part;
  }
  Part add_continuous(std::int64_t time_ms, std::uint64_t index) {
    return add({.time_ms = time_ms, .position = {LogIndex(index)}, .is_continuous = true});
  }
  void add_log(const Part& part, std::uint64_t after, const std::vector<std::int64_t>& times, std::int64_t end_ms) {
    codec::Writer out;
    LogIndex index(after);
    for (const std::int64_t time_ms : times) {
      index = index.next();
      Entry{{index}, consensus::EntryKind::command, group::encode_command({.time = {time_ms}}, "").view()}.write(out);
    }
    store_.objects[Segment{LogIndex(after), index, end_ms}.name(part)] = out.take();
  }
  const Catalog& catalog() {
    catalog_ = *Catalog::read(store_);
    EXPECT_TRUE(catalog_.list_logs(store_));
    return catalog_;
  }
  static std::string text(const Result<RestorePoint>& point) {
    return point ? std::to_string(point->index.value()) : point.error().text;
  }
  std::string at(std::int64_t time_ms) { return text(point_at_time(store_, catalog(), "s", time_ms)); }
  std::set<std::string> expired(const Retention& keep, std::int64_t now_ms = 10'000) {
    return *expired_backups(store_, catalog(), keep, now_ms);
  }

  MemoryStore store_;
  Catalog catalog_;
};

TEST_F(Backups, ATimeSelectsTheLastCommandUpToIt) {
  const Part part = add_continuous(1000, 10);
  add_log(part, 9, {900, 2000}, 2500);
  add_log(part, 9, {900, 2000, 3000, 3000}, 3500);
  add_log(part, 13, {}, 9000);
  EXPECT_EQ(at(1999), "10");
  EXPECT_EQ(at(2000), "11");
  EXPECT_EQ(at(3000), "13");
  EXPECT_EQ(at(9000), "13");
  EXPECT_TRUE(at(999).ends_with("--to-time 1970-01-01T00:00:01.000Z"));
  EXPECT_TRUE(at(9001).ends_with("--to-time 1970-01-01T00:00:09.000Z"));
}

TEST_F(Backups, ATimeThatOccurredTwiceIsRefused) {
  const Part part = add_continuous(1000, 10);
  add_log(part, 10, {2000, 8000}, 8000);
  add_log(part, 12, {9000}, 9000);
  add_log(part, 13, {3000, 9500}, 4000);
  EXPECT_TRUE(at(5000).contains("ambiguous"));
  EXPECT_EQ(at(2999), "11");
  EXPECT_EQ(at(9000), "14");
}

TEST_F(Backups, ARevisionThatOccurredTwiceIsRefused) {
  add_log(add_continuous(1000, 10), 10, {2000, 2000}, 2000);
  add_log(add_continuous(9000, 11), 11, {9500}, 9500);
  EXPECT_TRUE(text(point_at_version(catalog(), "s", 5)).contains("ambiguous"));
}

TEST_F(Backups, ARollbackMakesTheLatestPointAmbiguousAndDisplacesNothing) {
  add_continuous(1000, 20);
  add_continuous(9000, 10);
  EXPECT_TRUE(text(latest_point(catalog(), "s")).contains("ambiguous"));
  EXPECT_TRUE(expired({}).empty());
}

TEST_F(Backups, ASnapshotFromASlowClockAddsNoLaterWrite) {
  add_log(add_continuous(1000, 10), 10, {5300}, 7000);
  add_log(add_continuous(5000, 11), 11, {}, 9000);
  EXPECT_EQ(at(5299), "10");
}

TEST_F(Backups, AFullRepositoryCanBePrunedAndAFailedRestoreDoesNotCount) {
  const Part first = add({.time_ms = 1000});
  add({.time_ms = 2000});
  EXPECT_TRUE(record_verdict(store_, add({.time_ms = 3000}), false));
  store_.fault = [] { return fail(ErrorCode::no_space, "full"); };
  EXPECT_EQ(expired({}), std::set{first.backup});
}

TEST_F(Backups, TheLatestPointIsNeitherBeforeAHoleNorFromAStaleSurvivor) {
  const Part part = add_continuous(1000, 10);
  add_log(part, 10, {2000, 2000}, 2000);
  add({.time_ms = 3000, .position = {LogIndex(11)}, .lacks_quorum = true});
  EXPECT_EQ(text(latest_point(catalog(), "s")), "12");
  add_log(part, 13, {4000}, 4000);
  EXPECT_TRUE(text(latest_point(catalog(), "s")).contains("is missing after index 12"));
}

TEST_F(Backups, OnlyAnIntactBackupOfTheSameKindDisplacesAnother) {
  const Part first = add({.time_ms = 1000});
  add({.service = "other", .time_ms = 2000});
  add({.timeline = "reinstalled", .time_ms = 3000});
  add({.time_ms = 4000, .is_continuous = true});
  add({.time_ms = 5000, .lacks_quorum = true});
  EXPECT_TRUE(expired({}).empty());
  const Part last = add({.time_ms = 6000});
  EXPECT_TRUE(expired({}).contains(first.backup));
  EXPECT_FALSE(expired({.period_ms = 4001}).contains(first.backup));
  EXPECT_FALSE(expired({.taken = first}).contains(first.backup));
  store_.objects["data/" + last.backup + "/s-0"].back() = '?';
  EXPECT_TRUE(expired({}).empty());
}

TEST_F(Backups, ParentsAndBackupsInProgressAreKept) {
  add({.time_ms = 2000, .parent = add({.time_ms = 1000}).backup});
  store_.objects["data/" + backup_id(3000, 0) + "/s-0"] = store_.objects["data/0-not-ours/file"];
  EXPECT_TRUE(expired({}).empty());
  EXPECT_EQ(expired({}, 90'000'000), std::set{backup_id(3000, 0)});
}

TEST_F(Backups, TheCountAndThePeriodAreBothKept) {
  const Part first = add({.time_ms = 1000});
  const Part second = add({.time_ms = 2000});
  const Part third = add({.time_ms = 3000});
  const std::set all_but_one{first.backup, second.backup};
  EXPECT_EQ(expired({.count = 2}), std::set{first.backup});
  EXPECT_EQ(expired({.period_ms = 7001}), std::set{first.backup});
  EXPECT_EQ(expired({.period_ms = 7000}), all_but_one);
  EXPECT_EQ(expired({.taken = third}), all_but_one);
  EXPECT_EQ(expired({}, /*now_ms=*/0), all_but_one) << "without a period, the clock does not matter";
  EXPECT_EQ(expired({}, /*now_ms=*/90'000'000), all_but_one) << "a complete backup is never abandoned";
  EXPECT_EQ(expired({.count = 0, .period_ms = 1}).size(), 3U);
  EXPECT_TRUE(expired({.taken = add_continuous(4000, 1)}).empty());
}

TEST_F(Backups, AParentExpiresWithItsChild) {
  add({.time_ms = 2000, .parent = add({.time_ms = 1000}).backup});
  add({.time_ms = 3000});
  EXPECT_EQ(expired({}).size(), 2U);
}

TEST_F(Backups, ABackupWithADamagedParentDoesNotCount) {
  add({.time_ms = 1000});
  const Part parent = add({.time_ms = 2000});
  add({.time_ms = 3000, .parent = parent.backup});
  store_.objects["data/" + parent.backup + "/s-0"].back() = '?';
  EXPECT_TRUE(expired({}).empty());
}

TEST_F(Backups, AnOlderBackupIsReadBackUntilARealRunHasVerifiedIt) {
  const Part first = add({.time_ms = 1000});
  const std::string chunk = "data/" + add({.time_ms = 2000}).backup + "/s-0";
  add({.time_ms = 3000});
  EXPECT_EQ(expired({.count = 2, .is_dry_run = true}), std::set{first.backup});
  const char intact = std::exchange(store_.objects[chunk].back(), '?');
  EXPECT_TRUE(expired({.count = 2}).empty());
  EXPECT_TRUE(expired({.count = 2}).empty());
  store_.objects[chunk].back() = intact;
  EXPECT_EQ(expired({.count = 2}), std::set{first.backup});
  store_.unreadable = {chunk};
  EXPECT_EQ(expired({.count = 2}), std::set{first.backup});
}

TEST_F(Backups, NothingExpiresWhileAPartOfTheRepositoryIsUnreadable) {
  add({.time_ms = 1000});
  const Part last = add({.time_ms = 2000});
  for (const std::string& name : {"manifests/" + last.backup, "data/" + last.backup + "/s-0", std::string("data")}) {
    store_.unreadable = {name};
    EXPECT_FALSE(expired_backups(store_, catalog(), {}, 10'000)) << name;
  }
}

}  // namespace
}  // namespace quorate::archive
