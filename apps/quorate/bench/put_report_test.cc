#include "bench/put_report.h"

#include <gtest/gtest.h>

namespace quorate {
namespace {

StageStats stats(double receive, double sync, double replication, double apply) {
  return {.receive = {1, receive}, .sync = {1, sync}, .replication = {1, replication}, .apply = {1, apply}};
}

TEST(PutReportTest, StagesAddUpAlsoIfOneFollowerIsMuchSlowerThanTheOther) {
  const std::vector<StageStats> before(3);
  // Seconds. The commit took 500 us: it waited for the follower with 300 us only.
  const std::vector<StageStats> after = {stats(10e-6, 400e-6, 500e-6, 20e-6), stats(0, 300e-6, 0, 0),
                                         stats(0, 900e-6, 0, 0)};
  EXPECT_EQ(stage_table(before, after, 0, {std::chrono::microseconds(600)}),
            "mean latency by stage, in microseconds:\n"
            "  receive               10   leader: from the parsed request until it is appended to the log\n"
            "  leader's sync        400   in parallel with the three below: write and sync\n"
            "  send                   0   to the follower: half of the round trip without the sync\n"
            "  follower's sync      500   mean of the followers, but at most the time to the commit\n"
            "  response               0   back to the leader: the other half\n"
            "  execution             20   leader: execution in the state machine\n"
            "  client                70   the rest: the client's own work, the network to it, gRPC\n"
            "  all                  600   receive + send + follower's sync + response + execution + client\n");
}

}  // namespace
}  // namespace quorate
