#include "admission/memory_waiter.h"

#include <gtest/gtest.h>

#include "simulator/fakes/loop.h"

namespace quorate::admission {
namespace {

/// Other clients have used up the share of responses: 48 MB, with an overdraft of 16 MB.
class MemoryWaiterTest : public ::testing::Test {
 protected:
  using Account = MemoryWaiter::Account;
  static constexpr std::size_t kShareBytes = 48'000'000;
  static constexpr std::size_t kLargeBytes = 1'000'000;

  MemoryWaiterTest() { others.set(kShareBytes); }
  void on_room(std::uint64_t) { ++resumptions; }

  int resumptions = 0;
  fakes::TestLoop loop;
  MemoryAccounts memory{kShareBytes / 3 * 8, loop, loop, {}};
  MemoryAccounts::Charge others{&memory, Account::responses};
  MemoryWaiter waiter{&memory, Account::responses, Callback<>::to<&MemoryWaiterTest::on_room>(this)};
};

TEST_F(MemoryWaiterTest, AnItemIsSmallComparedWithWhatIsLeftOfTheOverdraft) {
  EXPECT_TRUE(waiter.admits(249'999));
  others.set(kShareBytes + 8'000'000);
  EXPECT_TRUE(waiter.admits(124'999));
  EXPECT_FALSE(waiter.admits(125'000));
  others.set(kShareBytes - 1);
  loop.pass(std::chrono::milliseconds(1));
  EXPECT_EQ(resumptions, 1);
  EXPECT_TRUE(waiter.admits(kLargeBytes));
}

TEST_F(MemoryWaiterTest, AnOverdueItemOverdrawsOnce) {
  EXPECT_FALSE(waiter.admits(kLargeBytes));
  waiter.set_overdue(false);
  EXPECT_TRUE(waiter.is_waiting());
  waiter.set_overdue(true);
  EXPECT_EQ(resumptions, 1);
  EXPECT_FALSE(waiter.is_waiting());
  EXPECT_TRUE(waiter.admits_part(kLargeBytes) && waiter.admits_part(kLargeBytes));
  EXPECT_TRUE(waiter.admits(kLargeBytes));
  EXPECT_FALSE(waiter.admits(kLargeBytes)) << "those that wait in line must not starve";
}

TEST_F(MemoryWaiterTest, SmallWritesPassWhileALargeOneExceedsTheShare) {
  memory.set_max_write_bytes(3 * kLargeBytes);
  MemoryAccounts::Charge writes(&memory, Account::writes);
  writes.set(5 * kLargeBytes);
  EXPECT_TRUE(MemoryWaiter::overtakes(memory, Account::writes, 15'000));
  EXPECT_FALSE(MemoryWaiter::overtakes(memory, Account::writes, 16'000));
}

TEST_F(MemoryWaiterTest, BecomingOverdueResumesOnlyAnItemThatWaits) {
  waiter.set_overdue(true);
  EXPECT_EQ(resumptions, 0);
}

TEST_F(MemoryWaiterTest, WithoutAccountsThereIsAlwaysRoom) {
  EXPECT_TRUE(MemoryWaiter(nullptr, Account::responses, {}).admits(kLargeBytes));
}

TEST_F(MemoryWaiterTest, SmallItemsOvertakeTheSameWaitersOnlyForAWhile) {
  const auto count_overtaking = [this] {
    int items = 0;
    while (items < 1000 && MemoryWaiter::overtakes(memory, Account::responses, 100'000)) {
      ++items;
    }
    return items;
  };
  EXPECT_EQ(count_overtaking(), 1000) << "nobody waits";
  for (int round = 1; round <= 2; ++round) {
    ASSERT_FALSE(waiter.admits(kLargeBytes));
    EXPECT_EQ(count_overtaking(), 160);
    others.set(0);
    loop.pass(std::chrono::milliseconds(1));
    EXPECT_EQ(resumptions, round);
    others.set(kShareBytes);
  }
}

TEST_F(MemoryWaiterTest, TheOverdraftHasALimit) {
  others.set(2 * kShareBytes);
  waiter.set_overdue(true);
  EXPECT_FALSE(waiter.admits(1));
  waiter.set_overdue(true);
  EXPECT_EQ(resumptions, 0);
  EXPECT_TRUE(waiter.is_waiting());
}

}  // namespace
}  // namespace quorate::admission
