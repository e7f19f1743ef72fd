#include "usage/tally.h"

#include <algorithm>
#include <map>
#include <random>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "usage/report.h"

namespace quorate::usage {
namespace {

using Keys = std::map<std::string, Size>;
using Names = std::vector<std::string>;

Size live(std::uint64_t bytes) { return {.keys = 1, .live_bytes = bytes}; }

/// Each page passes the wire, and the next one continues in a new Tally.
Report report_on(const Keys& keys, std::size_t page_keys = SIZE_MAX) {
  Report report;
  Page page;
  for (auto at = keys.begin(); !page.is_last;) {
    Tally tally(0, page.tally);
    for (std::size_t i = 0; i < page_keys && at != keys.end(); ++i, ++at) {
      tally.add(at->first, at->second);
    }
    if (at == keys.end()) {
      tally.finish();
    }
    page = decode_page(encode(Page{.rows = tally.take_rows(), .tally = tally.state(), .is_last = at == keys.end()}))
               .value();
    report.add(page);
  }
  return report;
}

Names outline_of(const Keys& keys, Measure measure = Measure::bytes) {
  Names names;
  for (const Line& line : outline(report_on(keys), measure, 20)) {
    names.push_back(std::string(line.depth, ' ') + line.row.name);
  }
  return names;
}

void add_numbered(Keys& keys, const std::string& prefix, int count, Size size) {
  for (int i = 0; i < count; ++i) {
    keys[prefix + std::to_string(i)] = size;
  }
}

TEST(TallyTest, RowsAreExactHoweverTheScanIsPaged) {
  std::mt19937 random(1);
  Keys keys;
  while (keys.size() < 3000) {
    std::string key;
    for (std::size_t length = 1 + random() % 9; key.size() < length;) {
      key += "ab/:-1\xFF"[random() % 7];
    }
    keys[key] = {1, 1 + random() % 100'000, 2, random() % 100'000, random() % 2};
  }
  const Report whole = report_on(keys);
  EXPECT_EQ(whole.total.keys, keys.size());
  for (const Row& row : whole.rows) {
    Size expected;
    for (auto at = keys.lower_bound(row.name); at != keys.end() && at->first.starts_with(row.name); ++at) {
      expected += !row.is_key || at->first == row.name ? at->second : Size();
    }
    EXPECT_EQ(row.size, expected) << row.name;
  }
  const auto largest = [](const Report& report) {
    std::vector<Row> rows;
    for (const Line& line : outline(report, Measure::bytes, Ranking::kRows)) {
      rows.push_back(line.row);
    }
    return rows;
  };
  for (const std::size_t page_keys : {97U, 1000U}) {
    EXPECT_EQ(largest(report_on(keys, page_keys)), largest(whole));
  }
}

TEST(TallyTest, PrefixesEndAtSeparatorsOrWords) {
  Keys keys;
  add_numbered(keys, "/registry/pods/default/", 500, live(10));
  add_numbered(keys, "/registry/events/", 400, live(10));
  add_numbered(keys, "session:", 300, live(10));
  add_numbered(keys, "job-", 200, live(10));
  add_numbered(keys, "user", 100, live(10));
  EXPECT_EQ(outline_of(keys),
            (Names{"/registry/", " /registry/pods/default/", " /registry/events/", "session:", "job-", "user"}));
}

TEST(TallyTest, ASmallPrefixThatGrowsSurvivesManyLargerOnes) {
  Keys keys;
  for (int i = 0; i < 2000; ++i) {
    add_numbered(keys, std::to_string(i) + "/", 2, live(1000));
  }
  add_numbered(keys, "1000-new/", 200, {.keys = 1, .live_bytes = 1, .recent_bytes = 1});
  const Report report = report_on(keys);
  EXPECT_LE(report.rows.size(), kMeasures.size() * Ranking::kRows);
  EXPECT_EQ(main_row(report, Measure::recent)->name, "1000-new/");
}

TEST(TallyTest, LongKeysCountAsTheirPrefix) {
  Keys keys;
  add_numbered(keys, std::string(5000, 'k'), 3, live(10));
  EXPECT_EQ(report_on(keys, 1).rows, (std::vector<Row>{{std::string(kMaxNameBytes, 'k'), false, {3, 30}}}));
}

TEST(TallyTest, TheMainRowIsAKeyOnlyIfItStandsOut) {
  Keys keys;
  add_numbered(keys, "/app/config/", 300, live(10));
  add_numbered(keys, "/app/blobs/", 2, live(5000));
  EXPECT_EQ(main_row(report_on(keys), Measure::bytes)->name, "/app/blobs/");
  keys["/app/config/leader"] = {.keys = 1, .live_bytes = 10, .old_versions = 9000, .history_bytes = 90'000};
  EXPECT_EQ(main_row(report_on(keys), Measure::bytes)->name, "/app/config/leader");
  add_numbered(keys, "/app/pods/", 800, live(100));
  add_numbered(keys, "/app/events/", 700, live(100));
  EXPECT_EQ(main_row(report_on(keys), Measure::bytes)->name, "/app/config/leader");
  EXPECT_EQ(main_row(Report(), Measure::bytes), nullptr);
}

TEST(TallyTest, AnImpossibleStateIsMalformed) {
  EXPECT_TRUE(decode_request(encode(Request{.tally = {.key = "ab", .forks = {{1}, {2}}}})));
  EXPECT_FALSE(decode_request(encode(Request{.tally = {.key = "ab", .forks = {{3}}}})));
  EXPECT_FALSE(decode_request(encode(Request{.tally = {.key = "ab", .forks = {{1}, {1}}}})));
  EXPECT_FALSE(decode_request(encode(Request{.tally = {.key = std::string(kMaxNameBytes + 1, 'k')}})));
}

}  // namespace
}  // namespace quorate::usage
