#include "etcd/auth/key_intervals.h"

#include <algorithm>
#include <random>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

namespace quorate::etcd::auth {
namespace {

/// Splits the key space at the bounds of all ranges. A range is covered if each of its pieces is in some other range.
class Pieces {
 public:
  using Range = std::pair<std::string, std::string>;

  explicit Pieces(const std::vector<std::string>& names) {
    for (const std::string& name : names) {
      ends_.insert(name);
      ends_.insert(name + '\0');
    }
  }
  [[nodiscard]] bool covers(const std::vector<Range>& granted, const Range& requested) const {
    return std::ranges::all_of(ends_, [&](const std::string& begin) {
      return !holds(requested, begin) ||
             std::ranges::any_of(granted, [&](const Range& one) { return holds(one, begin); });
    });
  }

 private:
  [[nodiscard]] static bool holds(const Range& range, const std::string& key) {
    const bool is_point = range.second.empty();
    return is_point ? key == range.first : key >= range.first && (range.second == kOpenEnd || key < range.second);
  }
  std::set<std::string> ends_;
};

TEST(KeyIntervals, agree_with_a_simple_model) {
  std::mt19937 random(5);
  std::vector<std::string> names;
  for (const char* const first : {"a", "b", "c", "d"}) {
    names.emplace_back(first);
    names.push_back(std::string(first) + "x");
  }
  const Pieces pieces(names);
  const auto name = [&] { return names[random() % names.size()]; };
  const auto some_range = [&]() -> Pieces::Range {
    Pieces::Range range{name(), name()};
    if (random() % 8 == 0) {
      range.second = kOpenEnd;
    } else if (random() % 3 == 0 || range.second <= range.first) {
      range.second.clear();
    }
    return range;
  };
  int covered = 0;
  for (int i = 0; i < 20'000; ++i) {
    KeyIntervals intervals;
    std::vector<Pieces::Range> granted(random() % 6);
    for (Pieces::Range& range : granted) {
      range = some_range();
      intervals.add(range.first, range.second);
    }
    intervals.merge();
    const Pieces::Range requested = some_range();
    const bool expected = pieces.covers(granted, requested);
    covered += expected ? 1 : 0;
    ASSERT_EQ(intervals.contains(requested.first, requested.second), expected)
        << requested.first << " to " << requested.second;
  }
  EXPECT_GT(covered, 2000);
}

TEST(KeyIntervals, join_where_they_touch) {
  KeyIntervals intervals;
  intervals.add("c", "e");
  intervals.add("a", "c");
  intervals.merge();
  EXPECT_TRUE(intervals.contains("a", "e"));
  EXPECT_FALSE(intervals.contains("a", "e\1"));
  EXPECT_FALSE(intervals.contains("e", {}));
}

/// GHSA-xg4h-6gfc-h4m8: a user with read permission for one key could watch all keys from that key on.
TEST(KeyIntervals, one_key_is_not_an_open_range) {
  KeyIntervals intervals;
  intervals.add("a", {});
  intervals.merge();
  EXPECT_TRUE(intervals.contains("a", {}));
  EXPECT_FALSE(intervals.contains("a", kOpenEnd));
  EXPECT_FALSE(intervals.contains("a", "b"));
  EXPECT_FALSE(intervals.contains("", kOpenEnd));
}

TEST(KeyIntervals, an_empty_range_needs_its_first_key) {
  KeyIntervals intervals;
  intervals.add("b", "c");
  intervals.merge();
  EXPECT_TRUE(intervals.contains("b", "a"));
  EXPECT_FALSE(intervals.contains("c", "a"));
  EXPECT_FALSE(intervals.contains("c", "c"));
}

}  // namespace
}  // namespace quorate::etcd::auth
