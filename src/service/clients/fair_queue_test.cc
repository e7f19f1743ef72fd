#include "service/clients/fair_queue.h"

#include <deque>
#include <list>

#include <gtest/gtest.h>

#include "service/clients/client_usage.h"
#include "testing/fakes/loop.h"

namespace quorate::service {
namespace {

using namespace std::chrono_literals;

/// A queue whose admitted requests complete, in order, when the test says so.
class QueueRig {
 public:
  explicit QueueRig(const FairQueueOptions& options = {}) : queue(options, loop, loop) {}

  void send(const std::string& user, const std::string& connection, int count, Duration cost) {
    for (int i = 0; i < count; ++i) {
      FairQueue::Flow& flow = *queue.flow_of(user, connection);
      names_.push_back(user + connection);
      if (FairQueue::Permit permit = queue.try_admit(flow, cost)) {
        on_admitted(names_.size() - 1, std::move(permit));
      } else {
        queue.enqueue(flow, cost, waiters.emplace_back(),
                      Callback<FairQueue::Permit>::to<&QueueRig::on_admitted>(this, names_.size() - 1));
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

  fakes::TestLoop loop;
  FairQueue queue;
  std::list<FairQueue::Waiter> waiters;
  std::deque<FairQueue::Permit> running;
  std::map<std::string, int> admitted;

 private:
  void on_admitted(std::uint64_t number, FairQueue::Permit permit) {
    EXPECT_LE(std::exchange(last_[names_[number]], number), number) << "a flow keeps its order";
    ++admitted[names_[number]];
    running.push_back(std::move(permit));
  }

  std::vector<std::string> names_;
  std::map<std::string, std::uint64_t> last_;
};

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
}  // namespace quorate::service
