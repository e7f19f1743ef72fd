// A scan for the head of a queue does not pass over the same deleted keys again.

#include "ranges/store/scan_gaps.h"

#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include <gtest/gtest.h>

#include "ranges/store/world_for_test.h"

namespace quorate::ranges::scan_gaps_test {
namespace {

std::string item(int number) { return "queue/" + std::to_string(10'000 + number); }

/// A queue in a raw or transactional range. Its items are deleted at one end, and scans begin there.
class Queue : public ::testing::TestWithParam<std::tuple<KeySpaceKind, bool>> {
 protected:
  static constexpr int kItems = 3000;

  Queue() {
    world.hash_every = UINT64_MAX;
    for (int i = 0; i < kItems; ++i) {
      write(i, mvcc::Mutation::Kind::put);
    }
  }

  /// The key of the item that is `place` away from the queue's first head.
  [[nodiscard]] Buffer key_at(int place) const { return bytes_of(item(is_backward ? kItems - place : place)); }

  void write(int place, mvcc::Mutation::Kind kind) {
    const Buffer key = key_at(place);
    now += 2;
    if (is_transactional) {
      const std::vector<mvcc::Mutation> mutations = {{.kind = kind, .key = key, .value = key}};
      world.apply(range, mvcc::Prewrite{.mutations = mutations, .primary = key, .start_ts = now - 1, .commit_ts = now});
    } else if (kind == mvcc::Mutation::Kind::put) {
      world.apply(range, Put{{{key, key}}});
    } else {
      world.apply(range, Erase{{key}});
    }
  }

  void pop(int from, int to) {
    for (int place = from; place < to; ++place) {
      write(place, mvcc::Mutation::Kind::erase);
    }
  }

  /// Sets `needs_thread` if the loop gave up the scan, which it does after a few hundred records.
  Buffer head(mvcc::Timestamp at = 0) {
    const Buffer from = bytes_of("queue/");
    const Buffer to = bytes_of("queue0");
    const Operation scan = is_transactional ? Operation(mvcc::Scan{from, to, {at == 0 ? now : at}, 1, is_backward})
                                            : Operation(Scan{from, to, 1, is_backward});
    std::optional<Reply> reply;
    world.reader->read(world.state_machine(range), world.request(range, scan), world.store_in<Reply&&>(reply));
    needs_thread = !reply;
    const Reply found = world.wait_for(reply);
    if (is_transactional) {
      return found.transactional().rows.empty() ? Buffer() : found.transactional().rows.front().key;
    }
    return found.pairs.empty() ? Buffer() : found.pairs.front().key;
  }

  /// The simulated store misses its cache at random, so one of many scans must end on the loop.
  bool finds_head_on_the_loop(const Buffer& expected) {
    bool has_found = false;
    for (int i = 0; i < 20; ++i) {
      EXPECT_EQ(head(), expected);
      has_found = has_found || !needs_thread;
    }
    return has_found;
  }

  const bool is_transactional = std::get<0>(GetParam()) == KeySpaceKind::transactional;
  const bool is_backward = std::get<1>(GetParam());
  const RangeId range = ids_of(std::get<0>(GetParam())).first;
  RangeWorld world{1, RangeReader::kPageBytes, range};
  mvcc::Timestamp now = 0;
  bool needs_thread = false;
};

TEST_P(Queue, OnlyOneScanPassesOverTheDeletedItems) {
  for (int popped = 0; popped < kItems; popped += 1000) {
    pop(popped, popped + 1000);
    const Buffer expected = popped + 1000 < kItems ? key_at(popped + 1000) : Buffer();
    EXPECT_EQ(head(), expected);
    EXPECT_TRUE(needs_thread);
    EXPECT_TRUE(finds_head_on_the_loop(expected));
  }
}

TEST_P(Queue, AnItemThatReturnsIsFound) {
  pop(0, 2000);
  EXPECT_EQ(head(), key_at(2000));
  write(1500, mvcc::Mutation::Kind::put);  // before the next scan has taken the result of the first
  EXPECT_TRUE(finds_head_on_the_loop(key_at(1500)));
  write(700, mvcc::Mutation::Kind::put);
  EXPECT_TRUE(finds_head_on_the_loop(key_at(700)));
}

TEST_P(Queue, AnOlderTransactionSeesTheItemsOfItsTime) {
  pop(0, 1000);
  const mvcc::Timestamp earlier = now;
  pop(1000, 2000);
  EXPECT_TRUE(finds_head_on_the_loop(key_at(2000)));
  EXPECT_EQ(head(earlier), key_at(is_transactional ? 1000 : 2000));
}

INSTANTIATE_TEST_SUITE_P(ScanGaps, Queue,
                         ::testing::Combine(::testing::Values(KeySpaceKind::raw, KeySpaceKind::transactional),
                                            ::testing::Bool()));

}  // namespace
}  // namespace quorate::ranges::scan_gaps_test
