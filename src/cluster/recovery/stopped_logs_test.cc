#include "cluster/recovery/stopped_logs.h"

#include <gtest/gtest.h>

namespace quorate::cluster {
namespace {

std::vector<NodeId> stopped_nodes(std::initializer_list<std::uint64_t> ids) { return {ids.begin(), ids.end()}; }

/// A log of a member of {1, 2, 3}, with one entry for each of `terms`. 0 is a gap.
StoppedLog stopped_log(std::uint64_t member, std::initializer_list<std::uint64_t> terms) {
  StoppedLog log{.path = "n" + std::to_string(member), .member = NodeId(member)};
  log.membership.voters = stopped_nodes({1, 2, 3});
  LogIndex index;
  for (const std::uint64_t term : terms) {
    index = index.next();
    if (term == 0) {
      continue;
    }
    log.entries.push_back({index, Term(term)});
    if (index == log.lineage.last().index.next()) {
      log.lineage.runs.push_back({index, index, Term(term)});
    }
  }
  return log;
}

/// The chosen directory, or the error.
std::string stopped_verdict(const std::vector<StoppedLog>& logs, const ElectionRules& rules = {}) {
  const Status checked = check_has_all_writes(logs, rules);
  return checked ? newest_log(logs, rules).path : checked.error().text;
}

TEST(StoppedLogs, TheLatestTermOfAMajorityWins) {
  EXPECT_EQ(stopped_verdict({stopped_log(1, {1, 1, 1}), stopped_log(2, {1, 2})}), "n2");
  EXPECT_EQ(stopped_verdict({stopped_log(1, {1, 2, 2}), stopped_log(2, {1, 2})}), "n1");
}

TEST(StoppedLogs, OnlyDistinctIntactVotersCount) {
  const std::string minority =
      "these are the intact directories of only 1 of 3 voters, which is no quorum (missing: 2, 3)";
  StoppedLog repaired = stopped_log(2, {1});
  repaired.has_lost_entries = true;
  EXPECT_EQ(stopped_verdict({stopped_log(1, {1})}), minority);
  EXPECT_EQ(stopped_verdict({stopped_log(1, {1}), stopped_log(1, {1})}), minority);
  EXPECT_EQ(stopped_verdict({stopped_log(1, {1}), stopped_log(4, {1})}), minority);
  EXPECT_EQ(stopped_verdict({stopped_log(1, {1}), repaired}), minority);
}

TEST(StoppedLogs, TheNewestLogNamesTheVoters) {
  StoppedLog grown = stopped_log(2, {1, 1});
  grown.membership.voters = stopped_nodes({1, 2, 3, 4});
  EXPECT_TRUE(stopped_verdict({stopped_log(1, {1}), grown}).contains("2 of 4 voters"));
  grown.membership = {.voters = stopped_nodes({2}), .outgoing_voters = stopped_nodes({1, 2, 3}), .learners = {}};
  EXPECT_TRUE(stopped_verdict({grown}).contains("no quorum"));
  EXPECT_EQ(stopped_verdict({stopped_log(1, {1}), grown}), "n2");
  grown.membership = {};
  EXPECT_TRUE(stopped_verdict({grown}).contains("has not received the list of voters"));
}

TEST(StoppedLogs, WeightsAndQuorumSizesDecide) {
  StoppedLog heavy = stopped_log(1, {1});
  heavy.membership.weights = {{0, NodeId(1), 3}, {0, NodeId(2), 1}, {0, NodeId(3), 1}};
  EXPECT_EQ(stopped_verdict({heavy}), "n1");
  const std::vector<StoppedLog> two = {stopped_log(1, {1}), stopped_log(2, {1})};
  EXPECT_TRUE(stopped_verdict(two, {.sizes = {3, 1}}).contains("no quorum"));
  EXPECT_EQ(stopped_verdict({stopped_log(1, {1})}, {.sizes = {1, 3}}), "n1");
}

TEST(StoppedLogs, AForkHasNoLogWithAllWrites) {
  std::vector<StoppedLog> logs = {stopped_log(1, {1, 1}), stopped_log(2, {1, 2})};
  logs[0].committed = logs[1].committed = LogIndex(2);
  EXPECT_EQ(stopped_verdict(logs), "'n2' and 'n1' have different histories");
  logs[1].is_quarantined = true;
  EXPECT_TRUE(stopped_verdict(logs).contains("'n2' is quarantined"));
  EXPECT_EQ(newest_log(logs, {}).path, "n1");
}

TEST(StoppedLogs, WithGapsOneLogMustSupersedeAllOthers) {
  const ElectionRules with_gaps{.terms_rise = false};
  EXPECT_EQ(stopped_verdict({stopped_log(1, {1, 0, 1}), stopped_log(2, {1, 2, 1})}, with_gaps), "n2");
  EXPECT_TRUE(stopped_verdict({stopped_log(1, {1, 0, 1}), stopped_log(2, {1, 1})}, with_gaps).contains("each have"));
  std::vector<StoppedLog> logs = {stopped_log(1, {2}), stopped_log(2, {1, 1})};
  EXPECT_TRUE(stopped_verdict(logs, with_gaps).contains("each have"));
  logs[1].committed = LogIndex(1);
  EXPECT_EQ(stopped_verdict(logs, with_gaps), "n2");
}

TEST(StoppedLogs, WithGapsAChosenValueBeatsALaterProposal) {
  std::vector<StoppedLog> logs = {stopped_log(1, {1, 2, 2}), stopped_log(2, {1, 1, 1})};
  logs[0].committed = LogIndex(1);
  logs[1].committed = LogIndex(3);
  EXPECT_EQ(stopped_verdict(logs, {.terms_rise = false}), "n2");
}

TEST(StoppedLogs, ALaterTermThatLacksACommittedEntryIsAnotherHistory) {
  std::vector<StoppedLog> logs = {stopped_log(1, {1, 2}), stopped_log(2, {1, 1, 1})};
  logs[1].committed = LogIndex(3);
  EXPECT_EQ(stopped_verdict(logs), "'n2' and 'n1' have different histories");
}

}  // namespace
}  // namespace quorate::cluster
