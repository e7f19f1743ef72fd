#include "library/service/placement/group_view.h"

#include <gtest/gtest.h>

#include "library/service/member_options.h"
#include "library/state/group_number.h"
#include "node/replicas/erasure_proof.h"

namespace quorate::library {
namespace {

/// Group 7 is on the members 1 to 5.
class GroupRecoveryPlan : public testing::Test {
 protected:
  GroupRecoveryPlan() {
    std::vector<consensus::MemberUrls> urls;
    for (std::uint64_t id = 1; id <= 5; ++id) {
      urls.push_back({all.voters.emplace_back(id), urls_of({std::to_string(id), "host:" + std::to_string(id)})});
    }
    apply(cluster::MemberTable::publication(NodeId(), 0, {}, urls));
    apply(cluster::MemberTable::placing(kOld, 0, all));
  }

  void apply(const Buffer& command) {
    table.apply(command.view());
    EXPECT_TRUE(table.load(table.save().view()));
  }
  void recover_on(std::uint64_t source, std::uint64_t end) {
    apply(cluster::MemberTable::replacing(
        view().id, view().epoch(), successor_of(view().id),
        {.wanted = {.voters = {NodeId(source)}}, .origin = kOld, .origin_end = LogIndex(end)}));
  }
  ReplicaReport& report(std::uint64_t member, std::uint64_t index, std::uint64_t term) {
    return reports[NodeId(member)] = {
               .group = kOld, .last = {LogIndex(index), Term(term)}, .is_sound = true, .members = all};
  }
  /// `log` has the term of each slot as a digit, and a bar after those that the member knows to be committed.
  /// The member has accepted the others again in the term `accepted`, if that is higher.
  void report_slots(std::uint64_t member, std::string log, Term accepted = {}) {
    group::SlotTerms slots{.committed = LogIndex(log.find('|'))};
    std::erase(log, '|');
    for (const char digit : log) {
      const LogIndex slot = slots.lineage.last().index.next();
      slots.lineage.runs.push_back({slot, slot, Term(static_cast<std::uint64_t>(digit - '0'))});
      if (const Term term = slots.lineage.last().term; slot > slots.committed) {
        slots.uncommitted.push_back({slot, slot, term, std::max(term, accepted)});
      }
    }
    report(member, log.size(), slots.lineage.last().term.value()).slots = slots;
  }
  void move_to(const consensus::Membership& hosts) {
    apply(cluster::MemberTable::placing(view().id, view().epoch(), hosts));
    apply(cluster::MemberTable::settling(view().id, view().epoch()));
  }
  [[nodiscard]] bool plan_says(std::string_view words) const { return plan().value().description.contains(words); }
  [[nodiscard]] GroupView view() const { return {table, 7}; }
  [[nodiscard]] v1::Result<v1::RecoveryPlan> plan() const { return view().plan(reports); }

  static constexpr GroupId kOld = group_of(7);
  consensus::Membership all;
  cluster::MemberTable table;
  ReplicaReports reports;
};

TEST_F(GroupRecoveryPlan, TheMostRecentLogIsTheSource) {
  report(1, 0, 0);
  EXPECT_FALSE(plan());
  report(1, 20, 2);
  report(2, 21, 2);
  EXPECT_EQ(plan().value().source, "2");
  report(1, 10, 3);
  EXPECT_EQ(plan().value().source, "1");
}

// Figure 8 of the Raft paper: entry 2 of term 2 was committed later, and the leader of term 3 never got it.
TEST_F(GroupRecoveryPlan, ACommittedEntryBeatsAStaleOneOfAHigherTerm) {
  for (const std::uint64_t member : {1U, 2U}) {
    const Term last(member + 1);
    report(member, 2, last.value()).log =
        node::encode_held_history({{{{LogIndex(1), LogIndex(1), Term(1)}, {LogIndex(2), LogIndex(2), last}}}});
  }
  EXPECT_EQ(plan().value().source, "2") << "no survivor knows of the commit";
  reports[NodeId(1)].committed = LogIndex(2);
  EXPECT_EQ(plan().value().source, "1");
}

TEST_F(GroupRecoveryPlan, StaleSlotsDoNotCount) {
  for (const auto& [better, worse] : {
           std::pair("122|", "1|112"),  // stale slots before a current one
           std::pair("1|22", "1|112"),  // the same, but no survivor knows of the commit
           std::pair("111|", "1|222"),  // an older proposal was chosen
           std::pair("1|221", "1|2"),   // a stale slot at the end
           std::pair("|1222", "12|"),   // a restart has lost the commit index
       }) {
    for (const std::uint64_t member : {1U, 2U}) {
      report_slots(member, better);
      report_slots(3 - member, worse);
      EXPECT_EQ(plan().value().source, std::to_string(member)) << better << " and " << worse;
    }
  }
}

TEST_F(GroupRecoveryPlan, TheValueThatWasAcceptedLastWins) {
  std::vector<std::uint64_t> members{1, 2, 3};
  do {
    reports.clear();
    report_slots(members[0], "1|1", Term(3));
    report_slots(members[1], "1|222");
    EXPECT_EQ(plan().value().source, std::to_string(members[0]));
    report_slots(members[2], "1|13");
    reports.at(NodeId(members[2])).is_sound = false;
    EXPECT_EQ(plan().value().source, std::to_string(members[2])) << "it has the same value, and one more";
  } while (std::ranges::next_permutation(members).found);
}

TEST_F(GroupRecoveryPlan, NamesASurvivorWhoseEntriesAreLost) {
  report_slots(1, "13|31");
  for (const auto& [log, is_lost] : {std::pair("1|33", false), std::pair("1|23", false), std::pair("1|231", false),
                                     std::pair("1|233", true), std::pair("1|2313", true)}) {
    report_slots(2, log);
    EXPECT_EQ(plan_says("2 has entries"), is_lost) << log;
  }
}

TEST_F(GroupRecoveryPlan, AGroupWithAMajorityHasNone) {
  report(1, 20, 2).reaches_majority = true;
  EXPECT_FALSE(plan());
  report(2, 21, 2);
  EXPECT_FALSE(plan()) << "the longest log is on a member that is cut off from that majority";
  report(1, 20, 2);
  report(2, 20, 2);
  report(3, 20, 2).is_sound = false;
  EXPECT_TRUE(plan());
  report(3, 20, 2);
  EXPECT_FALSE(plan());
}

TEST_F(GroupRecoveryPlan, TheSourceCanChangeOnlyUntilTheRecoveryHasSettled) {
  report(1, 20, 2);
  report(2, 10, 2);
  const std::uint64_t first = plan().value().id;
  recover_on(1, 20);
  EXPECT_TRUE(view().follows_plan(first) && view().is_recovering() && table.placement_of(kOld)->is_deleted());
  EXPECT_EQ(plan().value().id, first);

  report(1, 5, 2);
  const std::uint64_t second = plan().value().id;
  recover_on(2, 10);
  EXPECT_TRUE(view().follows_plan(second) && !view().follows_plan(first));

  apply(cluster::MemberTable::settling(view().id, view().epoch()));
  recover_on(1, 5);
  EXPECT_TRUE(view().follows_plan(second) && !view().is_recovering());
  EXPECT_EQ(view().id, group_of(7, 2));
}

TEST_F(GroupRecoveryPlan, ARecoveryIsContinuedOnlyWithTheSameCopy) {
  recover_on(1, 20);
  const struct {
    const char* description;
    std::uint64_t member, index;
    GroupId group;
  } rows[] = {
      {"another source", 2, 20, kOld},
      {"the source has lost entries", 1, 19, kOld},
      {"the source has the new timeline", 1, 20, successor_of(kOld)},
  };
  const Buffer recovering = table.save();
  for (const auto& row : rows) {
    ASSERT_TRUE(table.load(recovering.view()));
    reports.clear();
    report(row.member, row.index, 2).group = row.group;
    const std::uint64_t id = plan().value().id;
    recover_on(row.member, row.index);
    EXPECT_TRUE(view().follows_plan(id)) << row.description;
  }
}

TEST_F(GroupRecoveryPlan, ACompletedRecoveryIsNotContinued) {
  recover_on(1, 20);
  apply(cluster::MemberTable::settling(view().id, view().epoch()));
  report(1, 20, 2);
  EXPECT_FALSE(view().follows_plan(plan().value().id));
}

TEST_F(GroupRecoveryPlan, AnAcceptanceCountsOnlyForItsOwnSlot) {
  for (const std::size_t other_slot : {0U, 2U}) {
    report_slots(1, "|111");
    report_slots(2, "|12");
    reports.at(NodeId(1)).slots.uncommitted.at(other_slot).accepted = Term(3);
    EXPECT_EQ(plan().value().source, "2") << other_slot;
  }
}

TEST_F(GroupRecoveryPlan, TheSlotsOfAReplacedTimelineProveNothing) {
  recover_on(1, 1);
  move_to(all);
  report_slots(1, "1|1");
  report_slots(2, "1|2");
  reports.at(NodeId(1)).group = reports.at(NodeId(2)).group = view().id;
  for (const char* log : {"11|", "1|11"}) {
    report_slots(3, log, Term(3));
    reports.at(NodeId(3)).reaches_majority = true;
    EXPECT_EQ(plan().value().source, "2") << log;
    EXPECT_FALSE(plan_says("3 has entries")) << log;
  }
}

TEST_F(GroupRecoveryPlan, ACompactedPrefixIsNoAdvantage) {
  report_slots(1, "1|22");
  report_slots(2, "1|2");
  auto& runs = reports.at(NodeId(2)).slots.lineage.runs;
  runs.erase(runs.begin());
  EXPECT_EQ(plan().value().source, "1");
}

TEST_F(GroupRecoveryPlan, TheLastTermDecidesIfOneCopyReportsNoSlots) {
  report_slots(1, "|13");
  report(2, 5, 2);
  EXPECT_EQ(plan().value().source, "1");
}

TEST_F(GroupRecoveryPlan, AFormerHostIsListedButIsTheLastChoice) {
  move_to({.voters = {NodeId(2), NodeId(3)}});
  report(1, 30, 2).reaches_majority = true;
  report(2, 20, 2);
  EXPECT_EQ(plan().value().source, "2");
  EXPECT_TRUE(plan_says("1 votes, has the log up to entry 30") && plan_says("3 does not respond"));
  EXPECT_FALSE(plan_says("4 does not respond"));
}

TEST_F(GroupRecoveryPlan, WarnsOfADoubtfulSource) {
  report(1, 20, 2).is_running = true;
  EXPECT_FALSE(plan_says("far behind") || plan_says("waits"));
  report(1, 20, 2).is_sound = false;
  EXPECT_TRUE(plan_says("far behind") && plan_says("waits"));
  report(1, 20, 2).members = {};
  EXPECT_TRUE(plan_says("far behind"));
  report(1, 20, 2);
  apply(cluster::MemberTable::replacing(kOld, view().epoch(), successor_of(kOld), {.origin = kOld}));
  EXPECT_TRUE(plan_says("far behind"));
}

TEST_F(GroupRecoveryPlan, AnUnknownOrDeletedGroupHasNone) {
  report(1, 20, 2);
  EXPECT_FALSE(GroupView(table, 8).plan(reports));
  move_to({});
  EXPECT_FALSE(plan());
}

TEST_F(GroupRecoveryPlan, APlacementKeepsItsRolesAndOmitsRemovedMembers) {
  const v1::Placement names = view().names_in({.voters = {NodeId(1), NodeId(9)}, .learners = {NodeId(2)}});
  EXPECT_EQ(names.voters, std::vector<std::string>{"1"});
  EXPECT_EQ(names.learners, std::vector<std::string>{"2"});
}

}  // namespace
}  // namespace quorate::library
