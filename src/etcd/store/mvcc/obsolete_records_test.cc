#include "etcd/store/mvcc/obsolete_records.h"

#include <string>

#include <gtest/gtest.h>

namespace quorate::etcd::store {
namespace {

constexpr ErasureOptions kSmallSegments{.segment_revisions = 4, .min_range_records = 3, .max_bytes = 1000};

void add_mains(ObsoleteRecords& records, std::initializer_list<std::int64_t> mains) {
  for (const std::int64_t main : mains) {
    records.add({main, 0});
  }
}

std::string take_all(ObsoleteRecords& records) {
  std::string text;
  while (!records.empty()) {
    const auto [first, end] = records.take();
    text += std::to_string(first.main) + (first.sub == 0 ? "" : "." + std::to_string(first.sub));
    text += end ? "-" + std::to_string(end->main) + " " : " ";
  }
  return text;
}

TEST(ObsoleteRecords, AreErasedInTheOrderOfTheirRevisions) {
  ObsoleteRecords records(kSmallSegments, 100);
  for (const Revision at : {Revision{9, 2}, {2, 0}, {10, 0}, {9, 0}, {3, 1}, {9, 1}}) {
    records.add(at);
  }
  EXPECT_EQ(take_all(records), "2 3.1 9 9.1 9.2 10 ");
}

TEST(ObsoleteRecords, ALongRunIsOneErasureThatEndsBeforeAKeptRecord) {
  ObsoleteRecords records(kSmallSegments, 100);
  add_mains(records, {5, 6, 13, 16, 18, 21, 30, 40, 41, 50});
  records.keep(17);
  records.keep(35);
  records.end_scan();
  EXPECT_EQ(take_all(records), "4-16 16 18 21 30 40-52 ");
}

TEST(ObsoleteRecords, NoRangeReachesThePassRevision) {
  ObsoleteRecords records(kSmallSegments, 11);
  add_mains(records, {4, 5, 6, 8, 9, 10});
  records.end_scan();
  EXPECT_EQ(take_all(records), "4-8 8 9 10 ");
}

TEST(ObsoleteRecords, NoRangeIsErasedWhereKeptRecordsAreNotTracked) {
  ObsoleteRecords records(kSmallSegments, 1LL << 40);
  add_mains(records, {4, 5, 6});
  records.keep(7);
  records.end_scan();
  EXPECT_EQ(take_all(records), "4 5 6 ");
}

TEST(ObsoleteRecords, StayFullUntilAllAreTaken) {
  ObsoleteRecords records(kSmallSegments, 1000);
  int added = 0;
  for (; !records.is_full(); ++added) {
    records.add({4 * added, 0});
  }
  EXPECT_LT(added, 20);
  for (; added > 0; --added) {
    EXPECT_TRUE(records.is_full());
    EXPECT_FALSE(records.take().end) << "the scan may still find a kept record";
  }
  EXPECT_FALSE(records.is_full());
}

}  // namespace
}  // namespace quorate::etcd::store
