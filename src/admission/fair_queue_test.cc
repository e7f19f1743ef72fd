#include "admission/fair_queue.h"

#include <algorithm>
#include <array>
#include <deque>
#include <list>

#include <gtest/gtest.h>

#include "admission/client_usage.h"
#include "simulator/fakes/loop.h"

namespace quorate::admission {
namespace {

using namespace std::chrono_literals;

/// A queue whose admitted requests complete, in order, when the test says so.
class QueueRig {
 public:
  explicit QueueRig(const FairQueueOptions& options = {}) : queue(options, loop, loop) {}

  void send(const std::string& user, const std::string& connection, int count, Duration cost) {
    for (int i = 0; i < count; ++i) {
      if (FairQueue::Permit permit = try_admit(user, connection, cost)) {
        names_.push_back(user + connection);
        on_admitted(names_.size() - 1, std::move(permit));
      } else {
        enqueue(user, connection, cost);
      }
    }
    loop.pass({});
  }
  void complete(int count, Duration surplus = {}) {
    for (int i = 0; i < count; ++i) {
      running.front().settle(surplus);
      running.pop_front();
      loop.pass({});
    }
  }

  [[nodiscard]] FairQueue::Permit try_admit(const std::string& user, const std::string& connection, Duration cost) {
    return queue.try_admit(*queue.flow_of(user, connection), cost);
  }
  /// True if such a request passes now. It then completes at once.
  bool passes(const std::string& user, const std::string& connection, Duration cost) {
    return static_cast<bool>(try_admit(user, connection, cost));
  }
  /// True if the flow's share has room for exactly this much.
  bool has_share(const std::string& user, const std::string& connection, Duration share) {
    return !passes(user, connection, share + 1ns) && passes(user, connection, share);
  }
  /// Queues a request, even if it could pass.
  void enqueue(const std::string& user, const std::string& connection, Duration cost) {
    names_.push_back(user + connection);
    queue.enqueue(*queue.flow_of(user, connection), cost, waiters.emplace_back(),
                  Callback<FairQueue::Permit>::to<&QueueRig::on_admitted>(this, names_.size() - 1));
  }
  /// The size of the window, rounded up to milliseconds.
  int fill_window() {
    send("", "filler", 200, 1ms);
    return admitted["filler"];
  }

  fakes::TestLoop loop;
  FairQueue queue;
  bool completes_at_once = false;
  std::list<FairQueue::Waiter> waiters;
  std::deque<FairQueue::Permit> running;
  std::map<std::string, int> admitted;

 private:
  void on_admitted(std::uint64_t number, FairQueue::Permit permit) {
    EXPECT_LE(std::exchange(last_[names_[number]], number), number) << "a flow keeps its order";
    ++admitted[names_[number]];
    if (!completes_at_once) {
      running.push_back(std::move(permit));
    }
  }

  std::vector<std::string> names_;
  std::map<std::string, std::uint64_t> last_;
};

/// A window of 8 ms, and no limit for a loop iteration.
constexpr FairQueueOptions kOnlyWindow{.max_window = 8ms, .quantum = 1h};

TEST(FairQueue, AClientThatIsAloneFillsTheWindowAndAModestOneDoesNotWait) {
  QueueRig rig;
  rig.send("", "flood", 1000, 100us);
  EXPECT_EQ(rig.admitted["flood"], 80);
  rig.send("", "modest", 3, 100us);
  EXPECT_EQ(rig.admitted["modest"], 3);
  rig.complete(1003);
  EXPECT_EQ(rig.queue.waiting(), 0U);
}

TEST(FairQueue, UsersGetEqualCostAndSoDoTheirConnections) {
  QueueRig rig;
  for (const char* connection : {"1", "2", "3", "4"}) {
    rig.send("many", connection, 2000, 100us);
  }
  rig.send("costly", "", 2000, 1ms);
  rig.admitted.clear();
  rig.complete(1100);
  EXPECT_GT(rig.admitted["costly"], 80);
  EXPECT_NEAR(rig.admitted["many1"], rig.admitted["costly"] * 10 / 4, 10);
  EXPECT_NEAR(rig.admitted["many4"], rig.admitted["many1"], 3);
}

TEST(FairQueue, LearnsThatRequestsCostMoreThanTheirEstimate) {
  QueueRig rig;
  rig.send("", "", 1000, 100us);
  rig.complete(100, 50ms);
  EXPECT_EQ(rig.running.size(), 1U);
}

TEST(FairQueue, RequestsThatHangLeaveTheWindowButBlockTheirFlow) {
  QueueRig rig({.max_lingering = 4});
  rig.send("", "hung", 100, 1ms);
  rig.send("", "other", 1, 20ms);
  EXPECT_EQ(rig.admitted["other"], 0);
  rig.loop.pass(10s);
  EXPECT_EQ(rig.admitted["other"], 1);
  EXPECT_EQ(rig.admitted["hung"], 8);
  rig.complete(9);
  EXPECT_GT(rig.admitted["hung"], 8);
}

TEST(FairQueue, ACancelledRequestIsNotAdmitted) {
  QueueRig rig;
  rig.send("", "", 5, 8ms);
  rig.waiters.erase(std::next(rig.waiters.begin()));
  rig.waiters.pop_front();
  rig.waiters.pop_back();
  rig.complete(2);
  EXPECT_EQ(rig.admitted[""], 2);
  EXPECT_EQ(rig.queue.waiting(), 0U);
}

TEST(FairQueue, CancellingAnAdmittedRequestMakesNoRoomAtOnce) {
  QueueRig rig;
  rig.send("", "", 2, 100ms);
  rig.running.front().abandon();
  rig.loop.pass(150ms);
  EXPECT_EQ(rig.admitted[""], 1);
  rig.loop.pass(100ms);
  EXPECT_EQ(rig.admitted[""], 2);
}

TEST(FairQueue, AVeryCostlyRequestIsFollowedByAPauseOnlyIfOthersHaveWaited) {
  QueueRig rig;
  rig.send("", "costly", 3, 500ms);
  rig.complete(1, 500ms);
  EXPECT_EQ(rig.admitted["costly"], 2);
  rig.send("", "modest", 1, 100us);
  rig.complete(1, 500ms);
  rig.send("", "modest", 1, 100us);
  rig.loop.pass(500ms);
  EXPECT_EQ(rig.admitted["costly"], 2);
  EXPECT_EQ(rig.admitted["modest"], 2);
  rig.loop.pass(2s);
  EXPECT_EQ(rig.admitted["costly"], 3);
}

TEST(FairQueue, ASlowNodeDoesNotAdmitEverything) {
  QueueRig rig;
  rig.send("", "", 1000, 1ms);
  rig.loop.pass(10s);
  EXPECT_LT(rig.admitted[""], 64);
}

TEST(FairQueue, OneLoopIterationCompletesOneQuantum) {
  QueueRig rig;
  int served = 0;
  while (served < 1000 && rig.queue.try_admit(*rig.queue.flow_of("", ""), 100us)) {
    ++served;
  }
  EXPECT_EQ(served, 21);
  EXPECT_TRUE(rig.queue.try_admit(*rig.queue.flow_of("", "modest"), 100us));
  rig.loop.pass({});
  EXPECT_TRUE(rig.queue.try_admit(*rig.queue.flow_of("", ""), 100us));
}

TEST(FairQueue, ABatchThatCompletesTogetherDoesNotMakeTheNextOneWait) {
  QueueRig rig;
  rig.send("", "", 70, 100us);
  rig.running.clear();
  EXPECT_TRUE(rig.queue.try_admit(*rig.queue.flow_of("", ""), 100us));
}

TEST(FairQueue, TheWindowCoversTheLatencyOfADistantQuorum) {
  QueueRig rig;
  rig.send("", "", 1, 100us);
  rig.loop.pass(20ms);
  rig.complete(1);
  rig.send("", "", 1000, 100us);
  EXPECT_GT(rig.running.size(), 600U);
}

// ---- shares

TEST(FairQueue, AFullWindowIsDividedAmongUsersAndThenAmongTheirFlows) {
  QueueRig rig(kOnlyWindow);
  const FairQueue::Permit filler = rig.try_admit("a", "1", 8ms);
  EXPECT_FALSE(rig.passes("a", "1", 1ns));
  EXPECT_TRUE(rig.has_share("a", "2", 4ms));
  EXPECT_TRUE(rig.has_share("b", "1", 4ms));

  FairQueue::Permit first = rig.try_admit("b", "1", 1ms);
  EXPECT_TRUE(rig.has_share("b", "1", 3ms));
  EXPECT_TRUE(rig.has_share("b", "2", 2ms));
  FairQueue::Permit second = rig.try_admit("b", "2", 1ms);
  EXPECT_TRUE(rig.has_share("c", "1", Duration(8ms) / 3));
  first = {};
  EXPECT_TRUE(rig.has_share("c", "1", Duration(8ms) / 3));
  second = {};
  EXPECT_TRUE(rig.has_share("c", "1", 4ms));
}

TEST(FairQueue, OnlyAnotherFlowWithinItsShareOvertakesAWaitingRequest) {
  QueueRig rig(kOnlyWindow);
  rig.enqueue("a", "1", 1ms);
  EXPECT_FALSE(rig.passes("a", "1", 1ns));
  EXPECT_TRUE(rig.has_share("b", "1", 4ms));
}

TEST(FairQueue, AWaitingRequestWithinItsSharePassesAFullWindow) {
  QueueRig rig(kOnlyWindow);
  const FairQueue::Permit filler = rig.try_admit("a", "1", 8ms);
  rig.enqueue("b", "1", 4ms);
  rig.enqueue("b", "1", 1ns);
  rig.loop.pass({});
  EXPECT_EQ(rig.admitted["b1"], 1);
}

TEST(FairQueue, CancellingALaterRequestDoesNotCostAFlowItsPlace) {
  QueueRig rig(kOnlyWindow);
  rig.enqueue("a", "1", 8ms);
  rig.enqueue("b", "1", 8ms);
  rig.enqueue("a", "1", 8ms);
  rig.waiters.pop_back();
  rig.loop.pass({});
  EXPECT_EQ(rig.admitted["a1"], 1);
  EXPECT_EQ(rig.admitted["b1"], 0);
}

// ---- the quantum

TEST(FairQueue, AUsedQuantumStopsLargeRequestsUntilTheNextIteration) {
  QueueRig rig;
  EXPECT_TRUE(rig.passes("a", "1", 2ms));
  EXPECT_FALSE(rig.passes("b", "1", 9ms));
  rig.loop.pass({});
  EXPECT_TRUE(rig.passes("b", "1", 9ms));
}

TEST(FairQueue, TwoQuantaStopEvenModestFlows) {
  QueueRig rig;
  EXPECT_TRUE(rig.passes("a", "1", 4ms - 1ns));
  EXPECT_TRUE(rig.passes("b", "1", 1ns));
  EXPECT_FALSE(rig.passes("c", "1", 1ns));
}

TEST(FairQueue, WorkOfAnEarlierIterationDoesNotCountAgainstAFlow) {
  QueueRig rig;
  EXPECT_TRUE(rig.passes("a", "1", 3ms));
  rig.loop.pass({});
  EXPECT_TRUE(rig.passes("b", "1", 2ms));
  EXPECT_TRUE(rig.passes("a", "1", 1ms));
}

TEST(FairQueue, ABacklogIsServedOneQuantumAtATime) {
  QueueRig rig;
  rig.completes_at_once = true;
  for (int i = 0; i < 10; ++i) {
    rig.enqueue("a", "1", 1ms);
  }
  rig.loop.fire_next(rig.loop.now());
  EXPECT_EQ(rig.admitted["a1"], 2);
}

// ---- lingering

TEST(FairQueue, AFlowWithTooManyLingeringRequestsWaitsUntilOneEnds) {
  QueueRig rig({.max_lingering = 1});
  FairQueue::Permit lingering = rig.try_admit("a", "1", 1us);
  lingering.settle({});
  EXPECT_FALSE(rig.passes("a", "1", 1us));
  rig.send("a", "1", 2, 1us);
  rig.waiters.pop_front();
  rig.loop.pass(1s);
  EXPECT_EQ(rig.admitted["a1"], 0);
  lingering = {};
  rig.loop.pass({});
  EXPECT_EQ(rig.admitted["a1"], 1);
}

TEST(FairQueue, AHungRequestLeavesTheWindowAfterTwoGenerationsEachTime) {
  QueueRig rig(kOnlyWindow);
  for (const std::string round : {"1", "2"}) {
    const FairQueue::Permit hung = rig.try_admit("hung", round, 25ms);  // a generation is 250 ms + 8 x 25 ms
    rig.send("next", round, 1, 8ms);
    for (int i = 0; i < 89; ++i) {
      rig.loop.pass(10ms);
      EXPECT_TRUE(rig.passes("modest", round, 1us));
    }
    EXPECT_EQ(rig.admitted["next" + round], 0);
    rig.loop.pass(10ms);
    ASSERT_EQ(rig.admitted["next" + round], 1);
    rig.complete(1);
  }
}

TEST(FairQueue, AbandonedRequestsLeaveTheWindowOneAfterTheOther) {
  QueueRig rig(kOnlyWindow);
  FairQueue::Permit large = rig.try_admit("a", "1", 8ms);
  rig.try_admit("b", "1", 4ms).abandon();
  large.abandon();
  rig.loop.pass(2 * (4ms + 8ms) - 1ns);
  EXPECT_FALSE(rig.passes("c", "1", 7ms));
  rig.loop.pass(1ns);
  EXPECT_TRUE(rig.passes("c", "1", 7ms));
}

TEST(FairQueue, OnlyASurplusAboveTheLargestWindowCausesAPause) {
  QueueRig rig(kOnlyWindow);
  const FairQueue::Permit other = rig.try_admit("a", "1", 1ms);
  rig.try_admit("b", "1", 1ms).settle(8ms);
  EXPECT_TRUE(rig.passes("c", "1", 7ms));
  rig.try_admit("b", "2", 1ms).settle(8ms + 1ns);
  EXPECT_FALSE(rig.passes("c", "1", 7ms));
}

TEST(FairQueue, AnEmptyPermitDoesNothing) {
  FairQueue::Permit empty;
  empty.settle(1s);
  empty.abandon();
  EXPECT_FALSE(empty);
}

TEST(FairQueue, ForgetsOnlyFlowsThatNobodyUses) {
  QueueRig rig;
  const auto flow = [&rig](const char* name) { return std::weak_ptr(rig.queue.flow_of(name, "1")); };
  const auto add_flows = [&rig](int count) {
    for (int i = 0; i < count; ++i) {
      (void)rig.queue.flow_of("", std::to_string(i));
    }
  };
  const auto idle = flow("idle");
  const std::shared_ptr held = rig.queue.flow_of("held", "1");
  const FairQueue::Permit running = rig.try_admit("running", "1", 1us);
  FairQueue::Permit settled = rig.try_admit("lingering", "1", 1us);
  settled.settle({});
  const std::array used = {flow("held"), flow("running"), flow("lingering")};
  add_flows(100);
  EXPECT_FALSE(idle.expired()) << "it remembers what its requests cost";
  add_flows(5000);
  EXPECT_TRUE(idle.expired());
  ASSERT_TRUE(std::ranges::none_of(used, &std::weak_ptr<FairQueue::Flow>::expired));
  EXPECT_EQ(rig.queue.flow_of("held", "1"), held);
}

// ---- the size of the window

/// Runs one request that costs nothing, on an idle node.
void respond_after(QueueRig& rig, Duration latency) {
  const FairQueue::Permit permit = rig.try_admit("a", "1", {});
  rig.loop.pass(latency);
}

TEST(FairQueue, TheWindowGrowsByThreeRoundTripsButNotAtOnceAfterAnOutlier) {
  const auto window_after = [](std::initializer_list<Duration> latencies) {
    QueueRig rig;
    for (const Duration latency : latencies) {
      respond_after(rig, latency);
    }
    return rig.fill_window();
  };
  EXPECT_EQ(window_after({99us}), 8);
  EXPECT_EQ(window_after({100us}), 9);
  EXPECT_EQ(window_after({10ms}), 38);
  EXPECT_EQ(window_after({1ms, 20ms}), 14);
  EXPECT_EQ(window_after({20ms, 1ms}), 11);
  EXPECT_EQ(window_after({1s}), 100);
}

TEST(FairQueue, TheLatencyIsThatOfARequestThatFoundTheNodeIdle) {
  QueueRig rig;
  rig.send("a", "1", 1, 1us);
  rig.loop.pass(10ms);
  rig.send("a", "1", 1, 1us);
  rig.complete(2);
  EXPECT_EQ(rig.fill_window(), 38);
}

TEST(FairQueue, TheWindowDoesNotGrowWithItsOwnQueue) {
  QueueRig rig;
  rig.enqueue("a", "1", 1us);
  rig.loop.pass(10ms);
  rig.complete(1);
  EXPECT_EQ(rig.fill_window(), 8);
}

TEST(ClientUsage, FindsTheHeavyClientAmongManyInBoundedMemory) {
  fakes::TestLoop loop;
  ClientUsage usage(loop);
  for (int i = 0; i < 100'000; ++i) {
    const std::string name = i % 2 == 0 ? "heavy" : std::to_string(i);
    const std::string key = "/" + name + "/pods/" + std::to_string(i);
    usage.count(1, 10us, 5, [&] { return UsageSource{"etcd", name, "host:1", key}; });
  }
  const std::vector<UsageReport::Row> rows = usage.report({}).rows;
  EXPECT_LE(rows.size(), kUsageTables * UsageTables::kMaxRows);
  for (const char* name : {"heavy@host:1", "heavy", "/heavy/pods/"}) {
    const auto row = std::ranges::find(rows, name, &UsageReport::Row::name);
    ASSERT_NE(row, rows.end()) << name;
    EXPECT_NEAR(static_cast<double>(row->usage.requests), 50'000, 5'000);
  }
  loop.pass(2 * ClientUsage::kPeriod);
  EXPECT_TRUE(usage.report({}).rows.empty());
}

}  // namespace
}  // namespace quorate::admission
