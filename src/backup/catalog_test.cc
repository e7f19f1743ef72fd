// Restore points and retention, on handmade repositories.

#include <gtest/gtest.h>

#include "backup/audit.h"
#include "backup/memory_store_for_test.h"
#include "backup/pruning.h"
#include "backup/restore_point.h"
#include "backup/run/reserving_store.h"
#include "backup/run/steady_time.h"
#include "backup/target.h"
#include "base/text.h"
#include "group/state_machine/command.h"

namespace quorate::backup {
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
  Pruned pruned(const Retention& keep, std::int64_t now_ms = 10'000, bool is_dry_run = true) {
    catalog_ = *Catalog::read(store_);
    return prune(store_, catalog_, keep, {now_ms}, is_dry_run);
  }
  std::set<std::string> expired(const Retention& keep, std::int64_t now_ms = 10'000) {
    const std::vector<std::string> deleted = pruned(keep, now_ms).deleted;
    return {deleted.begin(), deleted.end()};
  }
  Pruned prune_really(const Retention& keep) { return pruned(keep, 10'000, false); }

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
  EXPECT_TRUE(at(5000).contains("--to-time 1970-01-01T00:00:02.999Z\n") && at(5000).contains("00:00:09.000Z\n"));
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

TEST_F(Backups, AnAmbiguousLatestPointListsEachHistoryOnce) {
  const std::string longest = add_continuous(1000, 30).backup;
  add_continuous(20'000, 15);
  const std::string middle = add_continuous(30'000, 20).backup;
  const std::string newest = add_continuous(90'000, 10).backup;
  const std::string error = text(latest_point(catalog(), "s"));
  const std::vector<std::string_view> lines = split(error, '\n');
  ASSERT_EQ(lines.size(), 7U) << error;
  EXPECT_EQ(lines[1], "  --backup " + longest + " --to-end");
  EXPECT_TRUE(lines[2].ends_with("lacks nothing if a clock went back, but the later writes of backup " + newest +
                                 " if disks went back"));
  EXPECT_EQ(lines[3], "  --backup " + middle + " --to-end");
  EXPECT_TRUE(lines[4].contains("lacks the log entries 21 to 30 of backup " + longest + ", and the later writes"));
  EXPECT_TRUE(lines[6].ends_with("lacks the log entries 11 to 30 of backup " + longest));
  EXPECT_EQ(text(find_point(store_, catalog(), "s", {.backup = middle, .is_end = true})), "20");
}

TEST_F(Backups, AStoreAddressesNothingOutsideItsRoot) {
  for (const char* name : {"", "/a", "a/", "a//b", "..", "a/../../b", "a/./b", "a\nb", "a?b", "%2e%2e/a"}) {
    EXPECT_FALSE(store_.put(name, "") || store_.list(name) || store_.remove(name)) << name;
    store_.objects[name] = "";
    EXPECT_FALSE(store_.get(name) || store_.read_in_order({name})()) << name;
  }
  store_.objects = {{"f/..", ""}, {"f/\x1b", ""}, {"f/own", ""}};
  EXPECT_EQ(*store_.list("f"), std::vector<std::string>{"own"});
}

TEST_F(Backups, ASegmentWithAnotherSpellingOrBeyondTheLimitsExtendsNoLog) {
  const Part part = add_continuous(1000, 10);
  for (const char* name : {"/s-010-010-9000", "/s-10-10-9223372036854775807", "/s-10-18446744073709551615-9000"}) {
    store_.objects["log/" + part.backup + name] = "";
  }
  EXPECT_EQ(catalog().windows.front().end_ms, 1000);
}

TEST_F(Backups, RecordsMustAscendAndFitTheSizeOfTheirPart) {
  PartWriter out(store_, {.backup = backup_id(0, 0), .service = "s"});
  EXPECT_TRUE(out.add("b", "") && out.flush() && out.add("a", "") && out.flush());
  EXPECT_TRUE(read_back(store_, out.part).error().text.ends_with("/s-1 has the key 'a' out of order"));
  out.part.bytes = 0;
  EXPECT_TRUE(read_back(store_, out.part).error().text.contains("/s-0 exceeds the 0 bytes"));
}

TEST_F(Backups, NoManifestIsWrittenThatCouldNotBeRead) {
  EXPECT_TRUE(write_manifest(store_, {{.backup = backup_id(0, 0), .service = "s", .chunks = 1U << 20}}));
  EXPECT_FALSE(write_manifest(store_, {{.backup = backup_id(0, 0), .service = "s", .chunks = (1U << 20) + 1}}));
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
  store_.unreadable = {"data/" + backup_id(3000, 0) + "/s-failed"};
  EXPECT_EQ(prune_really({}).deleted, std::vector{first.backup});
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
  EXPECT_FALSE(expired({.current = first.backup}).contains(first.backup));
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
  EXPECT_EQ(expired({.current = third.backup}), all_but_one);
  EXPECT_EQ(expired({}, /*now_ms=*/0), all_but_one) << "without a period, the clock does not matter";
  EXPECT_EQ(expired({}, /*now_ms=*/90'000'000), all_but_one) << "a complete backup is never abandoned";
  EXPECT_EQ(expired({.count = 0, .period_ms = 1}).size(), 3U);
  EXPECT_TRUE(expired({.is_continuous = true}).empty());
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
  EXPECT_EQ(expired({.count = 2}), std::set{first.backup});
  const char intact = std::exchange(store_.objects[chunk].back(), '?');
  EXPECT_TRUE(prune_really({.count = 2}).deleted.empty());
  EXPECT_TRUE(expired({.count = 2}).empty());
  store_.objects[chunk].back() = intact;
  EXPECT_TRUE(prune_really({.count = 3}).status);
  store_.unreadable = {chunk};
  EXPECT_EQ(expired({.count = 2}), std::set{first.backup});
}

TEST_F(Backups, TheNewestBackupIsReadAgainOnlyBeforeADeletion) {
  add({.time_ms = 1000});
  const Part last = add({.time_ms = 2000});
  EXPECT_TRUE(prune_really({.count = 2}).status);
  store_.unreadable = {"data/" + last.backup + "/s-0"};
  EXPECT_TRUE(pruned({.count = 2}).status);
  EXPECT_TRUE(expired({}).empty());
}

TEST_F(Backups, AnUnreadableBackupIsReportedAndNeitherCountsNorStopsRetention) {
  const Part first = add({.time_ms = 1000});
  add({.time_ms = 2000});
  const std::string last = add({.time_ms = 3000}).backup;
  for (const std::string& name : {"manifests/" + last, "data/" + last + "/s-0", "data/" + last}) {
    store_.unreadable = {name};
    EXPECT_FALSE(pruned({}).status) << name;
    EXPECT_EQ(expired({}), std::set{first.backup}) << name;
  }
}

TEST_F(Backups, AParentOutlivesAChildThatCannotBeReadOrDeleted) {
  const Part parent = add({.time_ms = 1000, .version = 1});
  const std::string child = "manifests/" + add({.time_ms = 2000, .version = 2, .parent = parent.backup}).backup;
  const Part other = add({.time_ms = 3000, .version = 3});
  add({.time_ms = 4000, .version = 4});
  store_.unreadable = {child};
  EXPECT_EQ(pruned({}).kept.at(parent.backup), KeepReason::possible_parent);
  store_.unreadable.swap(store_.undeletable);
  EXPECT_EQ(prune_really({}).deleted, std::vector{other.backup});
}

TEST_F(Backups, EachKeptBackupHasItsReason) {
  const Part parent = add({.time_ms = 1000});
  add({.time_ms = 2000});
  const std::map<std::string, KeepReason> reasons{
      {parent.backup, KeepReason::parent},
      {add({.time_ms = 3000, .parent = parent.backup}).backup, KeepReason::period},
      {add({.time_ms = 5000}).backup, KeepReason::count},
      {add({.time_ms = 6000, .lacks_quorum = true}).backup, KeepReason::uncounted},
      {add_continuous(7000, 1).backup, KeepReason::out_of_scope},
      {add({.time_ms = 90'000'000}).backup, KeepReason::future}};
  EXPECT_EQ(plan_retention(catalog(), {.period_ms = 6000, .is_continuous = false}, {10'000}).kept, reasons);
}

TEST_F(Backups, AShortBackupOfASecondProcessHidesNoLog) {
  add_log(add_continuous(1000, 10), 10, {6000}, 9000);
  add_continuous(2000, 10);
  add_continuous(3000, 10);
  EXPECT_EQ(expired({.period_ms = 5000}), std::set{backup_id(2000, 0)});
  Catalog recent = *Catalog::read(store_);
  EXPECT_TRUE(recent.list_logs(store_, 7000));
  EXPECT_EQ(text(point_at_time(store_, recent, "s", 7000)), "11");
}

TEST_F(Backups, OneBackupAdvancesTheConfirmedTimeByAnHourAtMost) {
  add({.time_ms = 1000});
  add({.time_ms = 2000});
  EXPECT_EQ(confirmed_time_ms(catalog(), {}), 2000);
  add({.time_ms = 900'000'000});
  EXPECT_EQ(confirmed_time_ms(catalog(), {}), 3'602'000);
}

TEST_F(Backups, AParentIsRecentAndALostOneIsAGap) {
  const Part parent = add({.time_ms = 1000, .version = 1, .bytes = 100});
  add({.time_ms = 2000, .version = 2, .parent = parent.backup});
  EXPECT_EQ(choose_parent(catalog(), {.service = "s", .time_ms = 3000}, 0)->backup, parent.backup);
  EXPECT_EQ(choose_parent(catalog(), {.service = "s", .time_ms = 3000}, 2000), nullptr);
  EXPECT_EQ(choose_parent(catalog(), {.service = "s", .time_ms = 90'000'000}, 0), nullptr);
  EXPECT_TRUE(remove_backup(store_, parent.backup));
  check_snapshots(store_, catalog_);
  EXPECT_EQ(catalog_.windows.size(), 1U) << "a backup that was deleted meanwhile is dropped";
  EXPECT_EQ(find_gaps(catalog_).size(), 1U);
  EXPECT_TRUE(nearest_point(catalog_, 0).contains("no other"));
  EXPECT_EQ(choose_parent(catalog(), {.service = "s", .time_ms = 3000}, 0), nullptr);
}

TEST_F(Backups, ATimeThatTwoBackupsClaimIsRefused) {
  add_log(add_continuous(5000, 10), 10, {}, 8000);
  add_log(add_continuous(1000, 20), 20, {}, 9000);
  EXPECT_TRUE(at(7000).contains("ambiguous") && at(7000).contains("lacks the log entries 11 to 20"));
  EXPECT_EQ(at(8500), "20");
  add_continuous(4000, 10);
  Catalog recent = *Catalog::read(store_);
  EXPECT_TRUE(recent.list_logs(store_, 7000));
  EXPECT_TRUE(text(point_at_time(store_, recent, "s", 7000)).contains("ambiguous"));
}

TEST_F(Backups, ASegmentFromAFastClockFillsNoGap) {
  const Part part = add_continuous(1000, 10);
  add_log(part, 10, {2000}, 3000);
  add_log(part, 11, {}, 90'000);
  EXPECT_EQ(at(4000), "11");
  add_continuous(8000, 12);
  EXPECT_EQ(at(3000), "11");
  EXPECT_TRUE(at(4000).contains("ambiguous"));
}

TEST_F(Backups, ATimeSelectsNoClusterAndVersionsPassAllClusters) {
  const Part old = add({.timeline = "old", .time_ms = 1000, .version = 50});
  EXPECT_EQ(*choose_timeline(catalog(), {}), "old");
  EXPECT_EQ(bumps_needed(catalog(), "old", "s", 1000), 1);
  add({.timeline = "new", .time_ms = 2000, .version = 1003});
  EXPECT_FALSE(choose_timeline(catalog(), {.time_ms = 2000}));
  EXPECT_EQ(*choose_timeline(catalog(), {.backup = old.backup}), "old");
  EXPECT_EQ(bumps_needed(catalog(), "old", "s", 1000), 2);
  EXPECT_EQ(bumps_needed(catalog(), "new", "s", 1000), 1);
  EXPECT_EQ(bumps_needed(catalog(), "old", "other", 1000), 1);
}

TEST_F(Backups, OnlyTheDiskOfAMemberKeepsItsReserve) {
  ReservingStore disk(store_, [] { return env::DiskSpace{.free_bytes = 153, .total_bytes = 400}; }, {});
  disk.on_member_disk({.total_bytes = 401, .reserve_bytes = 100});
  EXPECT_TRUE(disk.put("a", "1234"));
  disk.on_member_disk({.total_bytes = 400, .reserve_bytes = 100});
  EXPECT_TRUE(disk.put("a", "123"));
  EXPECT_EQ(disk.put("a", "1234").error().code, ErrorCode::no_space);
}

TEST(SteadyTime, AJumpForwardCountsOnlyAfterItHasLasted) {
  using std::chrono::seconds;
  SteadyTime time(seconds(10));
  EXPECT_EQ(time.read(5000, Instant()), 5000);
  EXPECT_EQ(time.read(901'000, Instant(seconds(1))), 6000);
  EXPECT_EQ(time.read(911'000, Instant(seconds(11))), 911'000);
  EXPECT_EQ(time.read(7000, Instant(seconds(12))), 7000);
}

}  // namespace
}  // namespace quorate::backup
