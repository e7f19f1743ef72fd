#include "simulator/scenarios/catalogue.h"

#include <algorithm>

#include <gtest/gtest.h>

#include "consensus/protocols/protocols.h"

namespace quorate::scenarios {
namespace {

std::vector<std::string> reported(const EmbeddedText& scenario, bool expected = true) {
  std::vector<std::string> lines;
  const consensus::Protocol* protocol = protocols::find(scenario.folder);
  if (protocol == nullptr) {
    ADD_FAILURE() << scenario.name << " is a scenario of " << scenario.folder << ", which is no protocol";
    return {""};
  }
  EXPECT_EQ(play_scenario(*protocol, scenario, [&](std::string_view line) { lines.emplace_back(line); }), expected)
      << scenario.name;
  return lines;
}

bool has(const std::vector<std::string>& lines, std::string_view line) { return std::ranges::count(lines, line) > 0; }

TEST(catalogue, events_are_as_written) {
  EXPECT_GT(scenario_texts().size(), 70U);
  for (const EmbeddedText& scenario : scenario_texts()) {
    if (protocols::find(scenario.folder) == nullptr) {
      continue;  // not a scenario of a consensus protocol; it has a separate test
    }
    EXPECT_EQ(reported(scenario).back(), "as recorded; no rule was broken") << scenario.name;
    EXPECT_GT(title_of(scenario).size(), 10U) << scenario.name;
  }
}

/// The IDs are written in two halves, so that tools/scenarios.py does not count this test for them.
TEST(catalogue, are_found_by_name_and_by_the_id_that_they_cover) {
  ASSERT_EQ(find_scenarios("split_vote").size(), 1U);
  EXPECT_EQ(find_scenarios("R-"
                           "05")
                .at(0)
                .name,
            "deposed_proposal");
  EXPECT_GE(find_scenarios("R-"
                           "01")
                .size(),
            2U);
  EXPECT_TRUE(find_scenarios("R-0").empty());
  EXPECT_TRUE(find_scenarios("split").empty());
  EXPECT_EQ(find_scenarios("split_vote", "raft").size(), 1U);
  EXPECT_TRUE(find_scenarios("split_vote", "another").empty());
}

TEST(catalogue, title_is_the_first_sentence) {
  EXPECT_EQ(title_of({"raft", "x", "# A dies (5.2), and\n# B wins. Then C.\n\n> nodes 3\n"}),
            "A dies (5.2), and B wins.");
  EXPECT_EQ(title_of({"raft", "x", "> nodes 3\n"}), "");
}

/// The election timeline with five nodes: requests for votes, what arrived, what each disk keeps, why roles change.
TEST(catalogue, scenarios_show_messages_disks_and_reasons_for_roles) {
  const std::vector<std::string> lines = reported(find_scenarios("five_node_election").at(0));
  EXPECT_TRUE(has(lines, "*     |     |     |     |     n1 stops; its disk keeps term 1 vote n1, log 1@1 no-op"));
  EXPECT_TRUE(has(lines, "      |     o     |     |     n3 -> n1 n2 n4 n5: vote? in term 2, last 1@1"));
  EXPECT_TRUE(has(lines, "      |     o-----+----->     n5 gets from n3: vote? in term 2, last 1@1"));
  EXPECT_TRUE(has(lines, "      |     #     |     !     n3 leader in term 2, leader n3: elected by a majority"));
  EXPECT_TRUE(has(lines, "disk of n5: term 2 vote n5, log 1@1 no-op"));
}

TEST(catalogue, say_so_when_something_else_happens) {
  EXPECT_EQ(reported({"raft", "x", "> nodes 1\n> start\n> status n1\n  n1 leader\n"}, false).back(),
            "DIFFERENT from the recorded run");
  const std::vector<std::string> lines = reported({"raft", "x", "> nodes 1\n> dance n1\n"}, false);
  EXPECT_TRUE(has(lines, "VIOLATION unknown command: dance n1"));
  EXPECT_EQ(lines.back(), "a rule was broken");
}

}  // namespace
}  // namespace quorate::scenarios
