#include "cluster/recovery/newest_copy.h"

#include <algorithm>
#include <string>
#include <utility>

#include <gtest/gtest.h>

namespace quorate::cluster {
namespace {

using Positions = std::vector<std::size_t>;

/// `terms` has the term of each entry as a digit, and a bar after those that the replica knows to be committed.
Candidate log_with(std::string terms) {
  LogCopy log{.committed = LogIndex(terms.find('|'))};
  std::erase(terms, '|');
  for (const char digit : terms) {
    log.last = {log.last.index.next(), Term(static_cast<std::uint64_t>(digit - '0'))};
    log.lineage.runs.push_back({log.last.index, log.last.index, log.last.term});
  }
  return {log};
}

/// The same with independent slots. It has accepted the open ones again in the term `accepted`, if that is higher.
Candidate slots_with(std::string terms, Term accepted = {}) {
  LogCopy log = log_with(std::move(terms)).log;
  log.has_independent_slots = true;
  for (const group::Lineage::Run& run : log.lineage.runs) {
    if (run.first > log.committed) {
      log.uncommitted.push_back({run.first, run.last, run.term, std::max(run.term, accepted)});
    }
  }
  return {log};
}

/// True if only `newer` is chosen, in both orders.
bool wins_against(const Candidate& newer, const Candidate& older) {
  return find_newest(std::vector{newer, older}) == Positions{0} &&
         find_newest(std::vector{older, newer}) == Positions{1};
}

TEST(NewestCopy, IsTheWinnerOfAnElection) {
  EXPECT_TRUE(wins_against(log_with("1|11"), log_with("1|1")));
  EXPECT_TRUE(wins_against(log_with("1|2"), log_with("1|111")));
  EXPECT_TRUE(wins_against(log_with("1|13"), log_with("1|22")));
  EXPECT_TRUE(wins_against(log_with("|111"), log_with("11|"))) << "a restart has lost the commit index";
}

TEST(NewestCopy, HasWhatAnyCopyKnowsToBeCommitted) {
  EXPECT_TRUE(wins_against(log_with("12|"), log_with("1|3"))) << "a leader of term 4 has committed the older entry";
  Candidate without_lineage = log_with("1|3");
  without_lineage.log.lineage = {};
  EXPECT_TRUE(wins_against(log_with("111|"), without_lineage));
  EXPECT_TRUE(wins_against(without_lineage, log_with("11|")));
}

TEST(NewestCopy, IsNotDecidedByCommitsThatADamagedCopyHasLost) {
  Candidate damaged = log_with("1|");
  damaged.log.committed = LogIndex(9);
  EXPECT_EQ(find_newest(std::vector{damaged, log_with("1|111"), log_with("1|2")}), Positions{2});
}

TEST(NewestCopy, WithIndependentSlotsDependsOnTheFirstOneThatDiffers) {
  EXPECT_TRUE(wins_against(slots_with("1|22"), slots_with("1|13")));
  EXPECT_TRUE(wins_against(slots_with("1|221"), slots_with("1|2"))) << "the last slot is stale";
  EXPECT_TRUE(wins_against(slots_with("111|"), slots_with("1|222"))) << "an older proposal was chosen";
  EXPECT_TRUE(wins_against(slots_with("1|1", Term(3)), slots_with("1|222"))) << "it was proposed again";
  EXPECT_TRUE(wins_against(slots_with("|13"), log_with("|22222"))) << "only one reports its slots";
}

TEST(NewestCopy, IsALastResortOnlyIfThereIsNoOther) {
  Candidate former_host = log_with("111|");
  former_host.is_last_resort = true;
  EXPECT_TRUE(wins_against(log_with("|1"), former_host));
  EXPECT_EQ(find_newest(std::vector{former_host}), Positions{0});
  EXPECT_EQ(find_newest(std::vector{former_host, log_with("1|2"), log_with("1|1")}), Positions{2});
}

TEST(NewestCopy, OfEqualOnesIsTheFirstThatTheCallerPrefers) {
  using Item = std::pair<const char*, int>;
  const Item shorter{"1|", 9};
  const Item disliked{"1|1", 1};
  const Item preferred{"11|", 2};
  const Item later{"1|1", 2};
  const Item* chosen = choose_newest(
      std::vector{&shorter, &disliked, &preferred, &later}, [](const Item& item) { return log_with(item.first); },
      [](const Item& item) { return item.second; });
  EXPECT_EQ(chosen, &preferred);
}

TEST(NewestCopy, MayLackOpenSlotsOfAnother) {
  const LogCopy newest = slots_with("13|31").log;
  EXPECT_FALSE(has_other_slots(slots_with("1|231").log, newest));
  EXPECT_TRUE(has_other_slots(slots_with("1|233").log, newest));
  EXPECT_TRUE(has_other_slots(slots_with("1|2313").log, newest));
}

}  // namespace
}  // namespace quorate::cluster
