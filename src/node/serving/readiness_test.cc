#include "node/serving/readiness.h"

#include <functional>
#include <string>
#include <utility>

#include <gtest/gtest.h>

namespace quorate::node {
namespace {

TEST(NodeReadinessTest, EachCauseShowsOnceThoseBeforeItHaveEnded) {
  ReadinessFacts facts{.has_started = false,
                       .is_stopping = true,
                       .is_in_repair = true,
                       .history_problem = "rolled back",
                       .has_leader = false,
                       .is_joining = true,
                       .catch_up_reason = "it is catching up",
                       .lacks_votes = true,
                       .is_address_stored = false,
                       .has_stopped_state_machine = true,
                       .poll_lag = [] { return "it lags"; },
                       .shortage = "disk is full"};
  const std::pair<UnreadyCause, std::function<void()>> causes_and_ends[] = {
      {UnreadyCause::history, [&] { facts.history_problem.clear(); }},
      {UnreadyCause::log_repair, [&] { facts.is_in_repair = false; }},
      {UnreadyCause::stopping, [&] { facts.is_stopping = false; }},
      {UnreadyCause::no_majority, [&] { facts.has_leader = true; }},
      {UnreadyCause::joining, [&] { facts.is_joining = false; }},
      {UnreadyCause::catching_up, [&] { facts.catch_up_reason.clear(); }},
      {UnreadyCause::starting, [&] { facts.has_started = true; }},
      {UnreadyCause::lacks_votes, [&] { facts.lacks_votes = false; }},
      {UnreadyCause::unpublished_address, [&] { facts.is_address_stored = true; }},
      {UnreadyCause::stopped_state_machine, [&] { facts.has_stopped_state_machine = false; }},
      {UnreadyCause::lag, [&] { facts.poll_lag = ReadinessFacts().poll_lag; }},
      {UnreadyCause::exhausted_resource, [&] { facts.shortage = {}; }},
  };
  for (const auto& [cause, end] : causes_and_ends) {
    const Readiness readiness = readiness_of(facts);
    EXPECT_EQ(readiness.cause, cause);
    EXPECT_FALSE(readiness.is_ready());
    EXPECT_NE(readiness.reason, "");
    end();
  }
  EXPECT_TRUE(readiness_of(facts).is_ready());
  EXPECT_EQ(readiness_of(facts).reason, "");
}

TEST(NodeReadinessTest, TheReasonsForASlowStartDoNotCountAfterIt) {
  EXPECT_TRUE(readiness_of({.history_problem = "rolled back",
                            .has_leader = false,
                            .is_joining = true,
                            .catch_up_reason = "it is catching up"})
                  .is_ready());
}

TEST(NodeReadinessTest, TheReasonHasTheDetailsOfItsCause) {
  EXPECT_EQ(readiness_of({.has_started = false, .history_problem = "rolled back"}).reason, "rolled back");
  EXPECT_EQ(readiness_of({.has_started = false, .catch_up_reason = "it is catching up"}).reason, "it is catching up");
  EXPECT_EQ(readiness_of({.poll_lag = [] { return "it lags"; }}).reason, "it lags");
  EXPECT_EQ(readiness_of({.shortage = "disk is full"}).reason, "its disk is full, so it takes no entries");
}

TEST(NodeReadinessTest, TheLagIsPolledOnlyIfItCanDecide) {
  int polls = 0;
  const auto poll = [&polls] {
    ++polls;
    return std::string();
  };
  (void)readiness_of({.has_stopped_state_machine = true, .poll_lag = poll});
  EXPECT_EQ(polls, 0);
  (void)readiness_of({.poll_lag = poll});
  EXPECT_EQ(polls, 1);
}

}  // namespace
}  // namespace quorate::node
