#include "service/pending_calls.h"

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "simulator/fakes/loop.h"

namespace quorate::service {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace): durations read as words

class PendingCallsTest : public ::testing::Test {
 protected:
  struct Named {
    std::string name{};
  };
  using Table = PendingCalls<Named, std::string>;
  using Texts = std::vector<std::string>;

  [[nodiscard]] Table make(const CallOptions& options, Table::OnAbandon on_abandon = {}) {
    return {options, Table::OnSweep::to<&PendingCallsTest::on_sweep>(this), on_abandon};
  }
  [[nodiscard]] Callback<const std::string&> to_me() {
    return Callback<const std::string&>::to<&PendingCallsTest::on_response>(this);
  }
  Ticket add(Table& table, const std::string& name, Duration time = 1h, std::size_t bytes = 0) {
    table_ = &table;
    return table.add({name}, loop_.now() + time, to_me(), bytes).ticket;
  }
  void on_response(std::uint64_t, const std::string& response) { responses_.push_back(response); }
  void on_sweep(std::uint64_t, Table::Call& call, CallStatus status) {
    if (status != CallStatus::pending) {
      const char* ending = " stopped";
      if (status == CallStatus::timed_out) {
        ending = " timed out";
      } else if (status == CallStatus::rejected) {
        ending = " rejected";
      }
      table_->finish(call, call.name + ending);
    }
  }
  void on_abandoned(std::uint64_t, Table::Call& call) { responses_.push_back(call.name + " abandoned"); }
  [[nodiscard]] Table::OnAbandon abandon_callback() {
    return Table::OnAbandon::to<&PendingCallsTest::on_abandoned>(this);
  }

  fakes::TestLoop loop_;
  Table* table_ = nullptr;  ///< the table used by the last add()
  Texts responses_;
};

TEST_F(PendingCallsTest, ACallCompletesOnceAtTheEndOfTheLoopIteration) {
  Table table = make({.clock = loop_, .loop = loop_});
  const Ticket first = add(table, "a");
  Table::Call& second = table.at(add(table, "b"));
  table.finish(second, "for b");
  table.finish(second, "again");
  table.pass(second.ticket, "again");
  table.finish(table.at(first), "for a");
  table.refuse(to_me(), "refused");
  EXPECT_EQ(table.find(first), nullptr);
  EXPECT_TRUE(responses_.empty());
  loop_.end_iteration();
  EXPECT_EQ(responses_, (Texts{"for b", "for a", "refused"}));
  EXPECT_EQ(table.size(), 0U);
}

TEST_F(PendingCallsTest, AnAbandonedCallGetsNoResponse) {
  Table table = make({.clock = loop_, .loop = loop_});
  const Ticket pending = add(table, "a");
  const Ticket completed = add(table, "b");
  table.finish(table.at(completed), "for b");
  table.abandon(pending);
  table.abandon(completed);
  table.pass(pending, "for a");
  loop_.end_iteration();
  EXPECT_TRUE(responses_.empty());
  EXPECT_EQ(table.size(), 0U);
}

TEST_F(PendingCallsTest, TheOwnerMayKeepAnAbandonedCall) {
  Table table = make({.clock = loop_, .loop = loop_}, abandon_callback());
  const Ticket ticket = add(table, "a");
  table.abandon(ticket);
  EXPECT_NE(table.find(ticket), nullptr);
  table.pass(ticket, "for a");
  EXPECT_EQ(responses_, Texts{"a abandoned"});
  EXPECT_EQ(table.size(), 0U);
}

TEST_F(PendingCallsTest, ACallTimesOutAfterItsDeadlineAndAnEmptyTableHasNoTimer) {
  Table table = make({.clock = loop_, .loop = loop_, .timeout = 45ms, .sweep_interval = 10ms});
  add(table, "a", 25ms);
  add(table, "b");
  loop_.pass(29ms);
  EXPECT_TRUE(responses_.empty());
  loop_.pass(1ms);
  EXPECT_EQ(responses_, Texts{"a timed out"});
  loop_.pass(40ms);
  EXPECT_EQ(responses_, (Texts{"a timed out", "b timed out"}));
  EXPECT_FALSE(loop_.fire_next(Instant::max()));
}

TEST_F(PendingCallsTest, ACallMayTimeOutInTheLastSweepBeforeItsDeadline) {
  Table table = make({.clock = loop_, .loop = loop_, .sweep_interval = 10ms, .times_out_early = true});
  add(table, "a", 25ms);
  loop_.pass(19ms);
  EXPECT_TRUE(responses_.empty());
  loop_.pass(1ms);
  EXPECT_EQ(responses_, Texts{"a timed out"});
}

TEST_F(PendingCallsTest, CallsAndBytesAreBounded) {
  RequestBudget budget;
  {
    Table table = make({.clock = loop_, .loop = loop_, .max_calls = 2, .max_bytes = 100, .budget = &budget});
    const Ticket first = add(table, "a", 1h, 60);
    add(table, "b", 1h, 60);
    loop_.end_iteration();
    add(table, "c", 1h, 40);
    add(table, "d");
    loop_.end_iteration();
    EXPECT_EQ(responses_, (Texts{"b rejected", "d rejected"}));
    EXPECT_EQ(budget.bytes, 100U);
    table.erase(first);
    EXPECT_EQ(budget.bytes, 40U);
  }
  EXPECT_EQ(budget.bytes, 0U);
  EXPECT_EQ(budget.groups, 0U);
}

TEST_F(PendingCallsTest, AShutdownCompletesAllCallsAtOnceAndAcceptsNoMore) {
  Table table = make({.clock = loop_, .loop = loop_});
  add(table, "a");
  table.shut_down();
  EXPECT_EQ(responses_, Texts{"a stopped"});
  add(table, "b");
  EXPECT_EQ(responses_.size(), 1U);
  loop_.end_iteration();
  EXPECT_EQ(responses_, (Texts{"a stopped", "b stopped"}));
}

TEST_F(PendingCallsTest, AVisitMayEndAndAddCalls) {
  Table table = make({.clock = loop_, .loop = loop_});
  add(table, "a");
  const Ticket second = add(table, "b");
  add(table, "c");
  table.for_each([&](Table::Call& call) {
    table.erase(second);
    table.pass(call.ticket, call.name);
    add(table, "new");
  });
  EXPECT_EQ(responses_, (Texts{"a", "c"}));
  EXPECT_EQ(table.size(), 2U);
}

TEST_F(PendingCallsTest, ARegistryFindsTheTableOfATicket) {
  CallRegistry registry;
  Table background = make({.clock = loop_, .loop = loop_, .registry = &registry});
  add(background, "a");
  Ticket ticket = 0;
  {
    Table clients = make({.clock = loop_, .loop = loop_, .registry = &registry, .delays_stop = true});
    ticket = add(clients, "b");
    EXPECT_TRUE(registry.delays_stop());
    registry.abandon(ticket);
    EXPECT_FALSE(registry.delays_stop());
  }
  registry.abandon(ticket);
  registry.abandon(0);
  registry.abandon(registry.new_id());
  table_ = &background;
  registry.shut_down();
  EXPECT_EQ(responses_, Texts{"a stopped"});
}

}  // namespace
}  // namespace quorate::service
