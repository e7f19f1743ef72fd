#include "admission/admission.h"

#include <algorithm>
#include <deque>
#include <map>
#include <string>

#include <gtest/gtest.h>

#include "simulator/fakes/loop.h"

namespace quorate::admission {
namespace {

using namespace std::chrono_literals;

class AdmissionTest : public ::testing::Test {
 protected:
  using Account = MemoryAccounts::Account;
  using Kind = Admission::Kind;
  static constexpr std::size_t kMemoryBytes = 16U << 20;
  static constexpr std::size_t kWriteBytes = 1U << 20;
  static constexpr Admission::Demand kPage{Kind::page, Admission::kCostOfPage};

  struct Sent {
    Admission::Grant grant;
    Admission::Waiter waiter;
  };
  /// A connection with unread responses.
  struct Reader final : MemoryAccounts::Holder {
    Reader(MemoryAccounts& memory, std::string the_address)
        : Holder(&memory), address(std::move(the_address)), unread(&memory, Account::responses) {}
    std::string_view remote() const override { return address; }
    std::size_t kept_bytes() const override { return 0; }
    std::size_t response_bytes() const override { return unread.bytes(); }
    std::size_t stalled_bytes() const override { return 0; }
    void cut_off() override { ADD_FAILURE() << address; }

    std::string address;
    MemoryAccounts::Charge unread;
  };

  AdmissionTest() { memory.set_max_write_bytes(kWriteBytes); }

  Sent& send(std::string_view connection, const Admission::Demand& demand, std::string_view user = {}) {
    Sent& one = sent[++last_number];
    one.grant = admission.try_admit({user, connection}, demand);
    if (!one.grant) {
      admission.enqueue({user, connection}, demand, one.waiter,
                        Callback<Admission::Grant>::to<&AdmissionTest::on_admitted>(this, last_number));
    }
    return one;
  }
  void on_admitted(std::uint64_t number, Admission::Grant grant) {
    EXPECT_FALSE(sent.at(number).waiter.is_waiting());
    sent.at(number).grant = std::move(grant);
  }
  /// Ends the admitted requests, and returns their number.
  std::size_t complete() {
    const std::size_t count = std::erase_if(sent, [](const auto& one) { return static_cast<bool>(one.second.grant); });
    loop.pass(1ms);
    return count;
  }
  /// Builds pages of 100 kB, which the reader does not read, until one waits.
  Sent& fill_with_pages(Reader& reader) {
    while (true) {
      Sent& page = send(reader.address, kPage);
      loop.pass(1ms);
      if (!page.grant) {
        return page;
      }
      reader.unread.set(reader.unread.bytes() + 100'000);
      complete();
    }
  }

  fakes::TestLoop loop;
  MemoryAccounts memory{kMemoryBytes, loop, loop, {}};
  Admission admission{loop, loop, &memory};
  std::map<std::uint64_t, Sent> sent;
  std::uint64_t last_number = 0;
};

TEST_F(AdmissionTest, OnlyAReadOrWriteThatHasWaitedIsTooLate) {
  const Instant began = loop.now();
  EXPECT_FALSE(admission.is_too_late(Kind::request, began, began + 1ms));
  loop.pass(700ms);
  EXPECT_FALSE(admission.is_too_late(Kind::request, began, began + 1s));
  loop.pass(100ms);
  EXPECT_TRUE(admission.is_too_late(Kind::request, began, began + 1s));
  EXPECT_TRUE(admission.is_too_late(Kind::scan, began, began + 1s));
  EXPECT_FALSE(admission.is_too_late(Kind::renewal, began, began + 1s));
  EXPECT_FALSE(admission.is_too_late(Kind::command, began, began + 1s));
  EXPECT_FALSE(admission.is_too_late(Kind::request, began, Instant::max()));
}

TEST_F(AdmissionTest, ASlowUploadIsNotTooLateUnlessItsConnectionHasOtherRequests) {
  const Instant began = loop.now();
  loop.pass(800ms);
  send("b:1", {Kind::request, kCostOfWrite});
  EXPECT_FALSE(admission.would_be_too_late({{}, "a:1"}, Kind::request, began, began + 1s));
  EXPECT_TRUE(admission.would_be_too_late({{}, "b:1"}, Kind::request, began, began + 1s));
}

TEST_F(AdmissionTest, OneSlowRequestMakesNoOtherTooLate) {
  const auto is_too_late_after_a_slow_request = [this] {
    send("a:1", {Kind::request, kCostOfWrite});
    loop.pass(2s);
    complete();
    return admission.is_too_late(Kind::request, loop.now() - 2s, loop.now() + 3s);
  };
  EXPECT_FALSE(is_too_late_after_a_slow_request());
  EXPECT_TRUE(is_too_late_after_a_slow_request());
}

TEST_F(AdmissionTest, OnlyTheConnectionWithABacklogWouldWaitTooLong) {
  for (int i = 0; i < 2; ++i) {
    send("a:1", {Kind::request, kCostOfWrite});
    loop.pass(100ms);
    complete();
  }
  const auto would_wait_too_long = [this](std::string_view connection, Duration timeout) {
    return admission.would_be_too_late({{}, connection}, Kind::request, loop.now(), loop.now() + timeout);
  };
  for (int i = 0; i < 200; ++i) {
    send("a:1", {Kind::request, 10ms});  // twenty windows
  }
  EXPECT_TRUE(would_wait_too_long("a:1", 1s));
  EXPECT_FALSE(would_wait_too_long("a:1", 1min));
  EXPECT_FALSE(would_wait_too_long("a:2", 1s));
  EXPECT_EQ(admission.late_count(), 1U);
}

/// A log that completes two requests a millisecond, in order, gets six. A client gives up after a second, but its
/// request stays in the log. The parameter is the latency of the idle node, which sets the window.
class OverloadTest : public AdmissionTest, public ::testing::WithParamInterface<Duration> {
 protected:
  struct Put {
    Instant began;
    Admission::Grant grant{};
    Admission::Waiter waiter{};
  };

  void offer(const std::string& connection) {
    const Admission::Client client{{}, connection};
    if (admission.would_be_too_late(client, Kind::request, loop.now(), loop.now() + 1s)) {
      return;
    }
    Put& put = puts[++last_number];
    put.began = loop.now();
    if (Admission::Grant grant = admission.try_admit(client, {Kind::request, kCostOfWrite})) {
      propose(last_number, std::move(grant));
    } else {
      admission.enqueue(client, {Kind::request, kCostOfWrite}, put.waiter,
                        Callback<Admission::Grant>::to<&OverloadTest::propose>(this, last_number));
    }
  }
  void propose(std::uint64_t number, Admission::Grant grant) {
    Put& put = puts.at(number);
    if (admission.is_too_late(Kind::request, put.began, put.began + 1s)) {
      grant.permit.give_back();
      puts.erase(number);
    } else {
      put.grant = std::move(grant);
      log.push_back(number);
    }
  }
  /// Returns the number of puts that succeed.
  std::size_t run_millisecond() {
    for (int i = 0; i < 6; ++i) {
      offer("a:" + std::to_string(++offered % 30));
    }
    while (!puts.empty() && puts.begin()->second.began + 1s < loop.now()) {
      puts.begin()->second.grant.permit.abandon();
      puts.erase(puts.begin());
    }
    std::size_t succeeded = 0;
    for (int i = 0; i < 2 && !log.empty(); ++i, log.pop_front()) {
      succeeded += puts.erase(log.front());
    }
    loop.pass(1ms);
    return succeeded;
  }

  std::map<std::uint64_t, Put> puts;
  std::deque<std::uint64_t> log;
  int offered = 0;
};

TEST_P(OverloadTest, ThreeTimesTheCapacityLowersNoThroughput) {
  send("a:0", {Kind::request, kCostOfWrite});
  loop.pass(GetParam());
  complete();
  constexpr std::size_t kMilliseconds = 12'000;
  for (std::size_t ms = 0; ms < kMilliseconds; ++ms) {
    run_millisecond();  // a large window lets a backlog into the log, before the latency shows it
  }
  std::size_t succeeded = 0;
  for (std::size_t ms = 0; ms < kMilliseconds; ++ms) {
    succeeded += run_millisecond();
  }
  EXPECT_GE(succeeded, 2 * kMilliseconds * 95 / 100);
}
INSTANTIATE_TEST_SUITE_P(Windows, OverloadTest, ::testing::Values(1ms, 10ms, 50ms));

TEST_F(AdmissionTest, AnAddressUsesEverythingOnlyWhileItIsAlone) {
  const auto flood = [this](const std::string& host, int connections) {
    for (int i = 0; i < 2000; ++i) {
      send(host + ":" + std::to_string(i % connections), {Kind::request, 100us});
    }
  };
  flood("10.0.0.1", 100);
  EXPECT_GE(complete(), 80U);
  flood("10.0.0.2", 1);
  const auto left_of_second = [this] { return std::distance(sent.upper_bound(2000), sent.end()); };
  std::size_t completed = 0;
  while (completed < 1000) {
    completed += complete();
  }
  EXPECT_GT(2000 - left_of_second(), 400) << "one connection gets about as much as the other address's hundred";
}

TEST_F(AdmissionTest, AFloodOfOneKindDelaysNoOther) {
  for (int kind = 0; kind <= static_cast<int>(Kind::page); ++kind) {
    const Admission::Demand demand{static_cast<Kind>(kind), 50ms};
    EXPECT_TRUE(send("10.0.0.1:1", demand).grant) << kind;
    for (int i = 0; i < 10; ++i) {
      send("10.0.0.1:1", demand);
    }
    EXPECT_TRUE(admission.has_backlog({{}, "10.0.0.1:1"}, demand.kind)) << kind;
  }
}

TEST_F(AdmissionTest, LargeRequestsWaitForMemoryAndSmallOnesPass) {
  for (const Account account : {Account::writes, Account::responses}) {
    const auto demand_for = [account](std::uint64_t extra) {
      return account == Account::writes
                 ? Admission::Demand{.cost = 1us, .write_bytes = Admission::kSmallWriteBytes + extra}
                 : Admission::Demand{.cost = 1us, .response_bytes = kSmallMessageBytes + extra};
    };
    EXPECT_TRUE(send("a:1", demand_for(100 * kMemoryBytes)).grant) << "one request of any size fits";
    EXPECT_EQ(memory.bytes(account), memory.share_bytes(account));
    EXPECT_TRUE(send("a:1", demand_for(1)).grant) << "it is small enough for the overdraft";
    MemoryAccounts::Charge overdrawn(&memory, account);
    overdrawn.set(memory.share_bytes(account));
    const Sent& large = send("a:1", demand_for(1));
    loop.pass(10s);
    EXPECT_FALSE(large.grant);
    EXPECT_TRUE(send("a:1", demand_for(0)).grant);
    overdrawn.set(0);
    complete();
    EXPECT_TRUE(large.grant && memory.bytes(account) > 0);
    complete();
    EXPECT_EQ(memory.bytes(account), 0U);
  }
}

TEST_F(AdmissionTest, ARequestThatNeedsBothAccountsTakesEachOnce) {
  MemoryAccounts::Charge unread(&memory, Account::responses);
  unread.set(kMemoryBytes);
  const Sent& both = send("a:1", {.cost = 1us, .write_bytes = kWriteBytes, .response_bytes = 100'000});
  loop.pass(1s);
  EXPECT_FALSE(both.grant);
  unread.set(0);
  loop.pass(1ms);
  EXPECT_TRUE(both.grant) << "it does not wait for the bytes that it holds itself";
  EXPECT_EQ(memory.bytes(Account::writes), kWriteBytes);
  EXPECT_EQ(memory.bytes(Account::responses), 100'000U);
}

TEST_F(AdmissionTest, HostsAlternateWhenResponsesWaitForMemory) {
  const Admission::Demand whole_share{.cost = 1us, .response_bytes = kMemoryBytes};
  MemoryAccounts::Charge unread(&memory, Account::responses);
  unread.set(kMemoryBytes);
  Sent& first = send("10.0.0.1:1", whole_share);
  const Sent& second = send("10.0.0.1:2", whole_share);
  loop.pass(1ms);
  const Sent& of_other_host = send("10.0.0.2:1", whole_share);
  unread.set(0);
  loop.pass(1ms);
  ASSERT_TRUE(first.grant);
  first.grant = {};
  loop.pass(1ms);
  EXPECT_TRUE(of_other_host.grant && !second.grant);
}

TEST_F(AdmissionTest, ASmallRequestThatWasQueuedNeedsNoMemory) {
  send("a:1", {.cost = 1s});
  const Sent& small = send("a:1", {.cost = 1us});
  EXPECT_FALSE(small.grant);
  MemoryAccounts::Charge unread(&memory, Account::responses);
  unread.set(kMemoryBytes);
  complete();
  EXPECT_TRUE(small.grant);
}

TEST_F(AdmissionTest, AQueuedRequestTakesNoMemory) {
  send("a:1", {.cost = 1s});
  const Sent& large = send("a:1", {.cost = 1us, .write_bytes = 100'000, .response_bytes = 100'000});
  EXPECT_FALSE(large.grant);
  EXPECT_EQ(memory.bytes() + memory.bytes(Account::writes), 0U);
}

TEST_F(AdmissionTest, ACancelledWaiterHoldsNothingEvenIfItStillExists) {
  MemoryAccounts::Charge unread(&memory, Account::responses);
  unread.set(kMemoryBytes);
  Sent& for_memory = send("a:1", {.cost = 1s, .write_bytes = kWriteBytes, .response_bytes = 100'000});
  Sent& queued = send("a:1", {.cost = 1s});
  loop.pass(1ms);
  queued.waiter.cancel();
  for_memory.waiter.cancel();
  EXPECT_EQ(memory.bytes(Account::writes) + memory.waiter_count() + admission.waiting(), 0U);
  loop.pass(1ms);
  EXPECT_TRUE(send("a:1", {.cost = 1s}).grant);
}

TEST_F(AdmissionTest, WithoutAccountsNothingWaitsForMemory) {
  Admission unlimited(loop, loop);
  EXPECT_TRUE(unlimited.try_admit({{}, "a:1"}, {Kind::page, 1us, kMemoryBytes, kMemoryBytes}));
}

TEST_F(AdmissionTest, UnreadPagesDelayOnlyThePagesOfTheirAddress) {
  Reader stranger(memory, "10.0.0.1:1");
  const Sent& page = fill_with_pages(stranger);
  EXPECT_NEAR(static_cast<double>(stranger.unread.bytes()), kMemoryBytes / 8.0, 100'000);
  EXPECT_TRUE(send("10.0.0.1:1", {Kind::call, 1us}).grant);
  EXPECT_TRUE(send("10.0.0.2:1", {.cost = 1us, .response_bytes = 1U << 20}).grant);
  complete();
  const Reader neighbour(memory, "10.0.0.1:2");
  const Reader other(memory, "10.0.0.2:1");
  EXPECT_TRUE(send(neighbour.address, kPage).grant) << "it reads its pages";
  EXPECT_TRUE(send(other.address, kPage).grant);
  loop.pass(10s);
  EXPECT_FALSE(page.grant);
  stranger.unread.set(0);
  loop.pass(100ms);
  EXPECT_TRUE(page.grant);
}

TEST_F(AdmissionTest, AnOperatorGetsPagesWhileOtherConnectionsFillTheMemory) {
  Reader client(memory, "10.0.0.1:1");
  client.unread.set(kMemoryBytes);
  Reader monitor(memory, "10.0.0.1:2");
  fill_with_pages(monitor);
  EXPECT_EQ(monitor.unread.bytes(), 100'000U);
}

TEST_F(AdmissionTest, MemoryStaysWithinItsSharesAndEveryRequestEndsInRandomRuns) {
  constexpr std::uint64_t kLargestBytes = 500'000;
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    SCOPED_TRACE(seed);
    fakes::TestEntropy dice(seed);
    const auto size = [&dice] { return dice.between(0, 1) * dice.between(0, kLargestBytes); };
    for (int step = 0; step < 2000; ++step) {
      if (const std::uint64_t action = dice.between(0, 9); action < 6) {
        send("10.0.0." + std::to_string(dice.between(0, 3)) + ":" + std::to_string(dice.between(0, 3)),
             {static_cast<Kind>(dice.between(0, static_cast<int>(Kind::page))),
              1us * static_cast<int>(dice.between(1, 3000)), size(), size()},
             dice.between(0, 3) == 0 ? "alice" : "");
      } else if (action < 9) {
        sent.erase(dice.between(last_number - std::min<std::uint64_t>(last_number, 300), last_number));  // in any stage
      } else {
        loop.pass(1ms * static_cast<int>(dice.between(0, 100)));
      }
      // The largest item is smaller than either overdraft.
      ASSERT_LT(memory.bytes(Account::writes), 2 * kWriteBytes);
      ASSERT_LT(memory.bytes(Account::responses), memory.share_bytes(Account::responses) / 3 * 4);
    }
    for (complete(); !sent.empty();) {
      ASSERT_GT(complete(), 0U) << sent.size() << " requests wait for nothing";
    }
    EXPECT_EQ(memory.bytes() + memory.bytes(Account::writes) + memory.waiter_count() + admission.waiting(), 0U);
  }
}

}  // namespace
}  // namespace quorate::admission
