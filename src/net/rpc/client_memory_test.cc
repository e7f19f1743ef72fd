#include "net/rpc/client_memory.h"

#include <algorithm>
#include <deque>
#include <string>

#include <gtest/gtest.h>

#include "admission/memory/progress_meter.h"
#include "simulator/fakes/loop.h"

namespace quorate::rpc {
namespace {

using Account = ClientMemory::Account;

class ClientMemoryTest : public ::testing::Test {
 protected:
  static constexpr std::size_t kLimitBytes = 1'600'000;

  /// Takes a whole share when it is resumed.
  struct Producer {
    Producer(ClientMemory& memory, Account account)
        : charge(&memory, account), waiter(&memory, account, Callback<>::to<&Producer::produce>(this)) {}
    void produce(std::uint64_t = 0) {
      if (waiter.has_room()) {
        charge.set(kLimitBytes / 2);
      }
    }
    ClientMemory::Charge charge;
    ClientMemory::Waiter waiter;
  };

  struct Client final : ClientMemory::Holder {
    Client(ClientMemory& memory, Account account, std::size_t bytes, bool stalls)
        : Holder(&memory), charge(&memory, account), is_stalled(stalls) {
      charge.set(bytes);
    }
    std::string_view remote() const override { return {}; }
    std::size_t held_bytes() const { return charge.bytes(); }
    std::size_t kept_bytes() const override { return held_bytes(); }
    std::size_t response_bytes() const override { return held_bytes(); }
    std::size_t stalled_bytes() const override { return is_stalled ? held_bytes() : 0; }
    void cut_off() override { charge.set(0); }
    ClientMemory::Charge charge;
    bool is_stalled;
  };

  struct Keeper final : ClientMemory::Holder {
    Keeper(ClientMemory& memory, std::string from, std::size_t bytes)
        : Holder(&memory), address(std::move(from)), charge(&memory, address) {
      charge.set(bytes);
    }
    std::string_view remote() const override { return address; }
    std::size_t kept_bytes() const override { return charge.bytes(); }
    std::size_t response_bytes() const override { return 0; }
    std::size_t stalled_bytes() const override { return 0; }
    void cut_off() override { charge.set(0); }
    bool is_closed() const { return charge.bytes() == 0; }
    const std::string address;
    ClientMemory::Charge charge;
  };

  fakes::TestLoop loop_;
  ClientMemory memory_{kLimitBytes, loop_, loop_, [](std::string_view, std::size_t) {}};
};

TEST_F(ClientMemoryTest, WaitersAreResumedInOrderAndNotOvertaken) {
  Producer first(memory_, Account::responses), second(memory_, Account::responses), late(memory_, Account::responses);
  first.produce();
  second.produce();
  first.charge.set(0);
  late.produce();
  EXPECT_EQ(memory_.bytes(), 0U);
  loop_.pass({});
  EXPECT_GT(second.charge.bytes(), 0U);
  EXPECT_TRUE(late.waiter.is_waiting());
}

TEST_F(ClientMemoryTest, NoAccountBlocksAnother) {
  const Client kept(memory_, Account::kept, kLimitBytes, false);
  Producer request(memory_, Account::reserved), response(memory_, Account::responses);
  request.produce();
  response.produce();
  EXPECT_EQ(memory_.waiter_count(), 0U);
}

TEST_F(ClientMemoryTest, AGreedyClientIsRefusedBeforeOthersAndStillSendsRequests) {
  ClientMemory::Charge greedy(&memory_, Account::kept);
  while (memory_.may_keep(greedy.bytes())) {
    greedy.set(greedy.bytes() + 1000);
  }
  EXPECT_GT(greedy.bytes(), kLimitBytes / 2);
  EXPECT_TRUE(memory_.may_keep(kLimitBytes / 10));
  EXPECT_TRUE(memory_.may_buffer(greedy.bytes()));
}

TEST_F(ClientMemoryTest, AStalledClientIsClosedOnlyIfItBlocksOthers) {
  const Client reading(memory_, Account::responses, 400'000, false);
  const Client stalled(memory_, Account::responses, 400'000, true);
  const Client harmless(memory_, Account::responses, 100'000, true);
  memory_.update();
  loop_.pass(std::chrono::minutes(1));
  EXPECT_EQ(memory_.cut_off_count(), 0U);
  Producer producer(memory_, Account::responses);
  producer.produce();
  loop_.pass(std::chrono::seconds(1));
  EXPECT_EQ(stalled.held_bytes(), 0U);
  EXPECT_EQ(memory_.cut_off_count(), 1U);
  EXPECT_GT(producer.charge.bytes(), 0U);
}

TEST_F(ClientMemoryTest, AStalledClientIsClosedAboveTheLimitEvenIfNobodyWaits) {
  const Client reading(memory_, Account::responses, 900'000, false);
  const Client stalled(memory_, Account::responses, 800'000, true);
  memory_.update();
  loop_.pass(std::chrono::seconds(1));
  EXPECT_EQ(stalled.held_bytes(), 0U);
  EXPECT_EQ(memory_.cut_off_count(), 1U);
}

TEST_F(ClientMemoryTest, AloneAHostMayUseNearlyEverything) {
  std::deque<Keeper> connections;
  while (memory_.may_buffer(0, "a")) {
    connections.emplace_back(memory_, "a:" + std::to_string(connections.size()), 1000);
  }
  memory_.update();
  EXPECT_EQ(memory_.bytes(), kLimitBytes / 8 * 7);
  EXPECT_EQ(memory_.cut_off_count(), 0U);
}

TEST_F(ClientMemoryTest, AConnectionIsRefusedEvenBeforeTheLoopHasCountedItsBytes) {
  EXPECT_TRUE(memory_.may_buffer(kLimitBytes / 100 * 82, "a"));
  EXPECT_FALSE(memory_.may_buffer(kLimitBytes / 100 * 83, "a"));
}

TEST_F(ClientMemoryTest, WithoutRoomOnlyAHostWithAQuarterOfTheLargestGetsIn) {
  const Keeper first(memory_, "a:1", 700'000), second(memory_, "a:2", 700'000);
  Keeper other(memory_, "b:1", 349'999);
  EXPECT_TRUE(memory_.may_keep(0, "b") && memory_.may_buffer(349'999, "b"));
  EXPECT_FALSE(memory_.may_buffer(350'000, "b"));
  EXPECT_FALSE(memory_.may_keep(0, "a") || memory_.may_buffer(0, "a") || memory_.may_keep(0));
  other.charge.set(350'000);
  EXPECT_FALSE(memory_.may_keep(0, "b"));
  other.charge.set(1);
  EXPECT_TRUE(memory_.may_keep(0, "b"));
}

TEST_F(ClientMemoryTest, AboveTheLimitTheLargestConnectionsOfTheLargestHostsGiveWay) {
  const Keeper small(memory_, "a:1", 140'000), large(memory_, "a:2", 1), medium(memory_, "a:3", 150'000);
  const Keeper more(memory_, "a:4", 149'000), single(memory_, "b:1", 500'000);
  ClientMemory::HandlerCharge watchers(&memory_, large.address);
  watchers.set(160'999);
  Keeper newcomer(memory_, "c:1", 499'999), last(memory_, "d:1", 1);
  memory_.update();
  EXPECT_EQ(memory_.cut_off_count(), 0U);
  last.charge.set(2);
  memory_.update();
  EXPECT_TRUE(large.is_closed());
  EXPECT_EQ(memory_.cut_off_count(), 1U);
}

TEST_F(ClientMemoryTest, SmallHostsGiveWayToEachOtherAndEvictNoLargeOne) {
  const Keeper largest(memory_, "a:1", 800'000), large(memory_, "b:1", 400'000), tiny(memory_, "c:1", 2);
  const Keeper small(memory_, "d:1", 399'999);
  memory_.update();
  EXPECT_TRUE(small.is_closed());
  EXPECT_EQ(memory_.cut_off_count(), 1U);
}

TEST_F(ClientMemoryTest, RequestsGetTwoThirdsAndLeaveRoomForWatches) {
  Keeper requests(memory_, "a:1", kLimitBytes / 3 * 2);
  memory_.transient_bytes() = requests.charge.bytes() - 1;
  EXPECT_TRUE(memory_.may_buffer(0, "a"));
  ++memory_.transient_bytes();
  EXPECT_FALSE(memory_.may_buffer(0, "a"));
  Keeper watches(memory_, "b:1", kLimitBytes / 16 * 15 - requests.charge.bytes() - 1);
  EXPECT_TRUE(memory_.may_keep(0, "b"));
  watches.charge.set(watches.charge.bytes() + 1);
  EXPECT_FALSE(memory_.may_keep(0, "b"));
  EXPECT_TRUE(memory_.may_keep(0, "c"));
  ClientMemory::Charge reserved(&memory_, Account::reserved);
  reserved.set(2 * kLimitBytes - memory_.bytes());
  EXPECT_FALSE(memory_.may_keep(0, "c")) << "the total bounds modest hosts too";
}

TEST_F(ClientMemoryTest, AModestHostKeepsItsMemoryWhileEverMoreHostsFlood) {
  Keeper modest(memory_, "modest:1", 0);
  std::deque<Keeper> flood;
  for (int host = 0; host < 100; ++host) {
    const std::string name = std::to_string(host);
    for (int i = 0; i < (host == 0 ? 300 : 20) && memory_.may_buffer(0, name); ++i) {
      flood.emplace_back(memory_, name + ":" + std::to_string(flood.size()), 5000);
      memory_.update();
      ASSERT_LE(memory_.bytes(), kLimitBytes + 1000);
    }
    ASSERT_TRUE(memory_.may_keep(modest.charge.bytes(), "modest"));
    modest.charge.set(modest.charge.bytes() + 10);
  }
  EXPECT_EQ(modest.charge.bytes(), 1000U);
  EXPECT_GT(std::ranges::count_if(flood, &Keeper::is_closed), 0);
}

TEST_F(ClientMemoryTest, TheOverdraftsAndTheCopiesOfRequestsFitIntoTheLimit) {
  ClientMemory::Charge kept(&memory_, Account::kept);
  for (std::size_t bytes = 0; bytes < kLimitBytes / 3 * 2; bytes += 16'000) {
    kept.set(bytes);
    EXPECT_EQ(bytes + memory_.ceiling_bytes(Account::responses) + 2 * memory_.ceiling_bytes(Account::reserved),
              kLimitBytes);
  }
  EXPECT_EQ(memory_.ceiling_bytes(Account::writes), SIZE_MAX);
}

TEST_F(ClientMemoryTest, NothingIsKeptInMemoryThatOtherAccountsHold) {
  ClientMemory::Charge reserved(&memory_, Account::reserved);
  reserved.set(kLimitBytes / 2 * 3 - 1);
  memory_.update();
  memory_.set_limit_bytes(kLimitBytes / 2);
  EXPECT_TRUE(memory_.may_keep(0) && memory_.may_buffer(0)) << "the total was admitted under the old limit";
  reserved.set(reserved.bytes() + 1);
  EXPECT_FALSE(memory_.may_keep(0) || memory_.may_buffer(0));
}

TEST_F(ClientMemoryTest, ResponsesAreAFloodByTheTotalOfAllAccounts) {
  memory_.set_limit_bytes(800U << 20);
  ClientMemory::Charge reserved(&memory_, Account::reserved);
  Client reader(memory_, Account::responses, 400U << 20, false);
  reserved.set(500U << 20);
  memory_.update();
  EXPECT_EQ(memory_.cut_off_count(), 0U) << "the responses are within their ceiling";
  reserved.set(200U << 20);
  reader.charge.set(616U << 20);
  memory_.update();
  EXPECT_EQ(memory_.cut_off_count(), 0U);
  reader.charge.set(reader.held_bytes() + 1);
  memory_.update();
  EXPECT_EQ(reader.held_bytes(), 0U);
}

TEST_F(ClientMemoryTest, SharedBytesCountOnceUntilTheLastReferenceEnds) {
  const Buffer event = Buffer::adopt(std::string(500'000, 'e'));
  std::deque<SharedBytes::Reference> references;
  for (int i = 0; i < 200; ++i) {
    references.push_back(memory_.shared().add(event));
  }
  for (; !references.empty(); references.pop_front()) {
    EXPECT_EQ(memory_.bytes(), event.size());
  }
  EXPECT_EQ(memory_.bytes(), 0U);
}

TEST(ProgressMeter, AClientMustTransferATenthOfItsBacklogInThreeSeconds) {
  for (const std::uint64_t rate : {33U, 34U}) {
    admission::ProgressMeter meter;
    for (std::uint64_t second = 0; second < 4; ++second) {
      EXPECT_EQ(meter.stalled_bytes(), 0U);
      meter.add({.backlog_bytes = 1000, .transferred_bytes = rate * second});
    }
    EXPECT_EQ(meter.stalled_bytes(), rate == 33 ? 1000U : 0U);
  }
}

}  // namespace
}  // namespace quorate::rpc
