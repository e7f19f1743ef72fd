// The calls of `quorate range`, served by a node of a scripted scenario (scenario_for_test.h).

#include <optional>
#include <string>
#include <string_view>

#include <gtest/gtest.h>

#include "ranges/admin/rpc_handlers.h"
#include "ranges/sim/scenario_for_test.h"

namespace quorate::ranges::simulated {
namespace {

class AdminCalls : public Scenario {
 protected:
  Result<std::string> serve(std::string_view name, const std::string& request) {
    const node::NodeContext& context = server(kAdmin).node().context();
    KeySpace& space = key_space_on(kAdmin);
    StatisticsCache statistics(space, space.options().placement, context.clock, Duration());
    AdminRpcHandlers handlers(space, nullptr, statistics, context.clock, context.loop, context.self);
    service::OperatorCalls calls;
    handlers.add_to(calls);
    Pending<Result<std::string>> response;
    calls.at(call_name(KeySpaceKind::raw, name)).serve(bytes(request), [&](const Result<std::string>& result) {
      response.result = result;
    });
    return result_of(response);
  }
  RangeList list(const ListQuery& query) {
    return decode_range_list(serve(kListCall, encode_call(query)).value()).value();
  }
};

TEST_F(AdminCalls, AListOfRangesHasPagesOfTheRequestedSize) {
  split("g");
  split("p");
  const RangeList first = list({.limit = 2});
  EXPECT_EQ(first.ranges.size(), 2U);
  EXPECT_EQ(first.next, "p");
  const RangeList last = list({.from = first.next, .limit = 2});
  ASSERT_EQ(last.ranges.size(), 1U);
  EXPECT_EQ(last.ranges[0].left, range("g").id);
  EXPECT_EQ(last.next, "");
}

TEST_F(AdminCalls, ARecoveryPlanIsRefusedWhileAnUnreachableVoterIsNotDeclaredLost) {
  crash(1);
  crash(2);
  wait(10);
  const Result<std::string> plan = serve(kPlanCall, encode_call(AdminCommand(RecoverCommand{range("a").id, ids({1})})));
  ASSERT_FALSE(plan);
  EXPECT_TRUE(plan.error().text.contains("add it to --lost")) << plan.error().text;
}

}  // namespace
}  // namespace quorate::ranges::simulated
