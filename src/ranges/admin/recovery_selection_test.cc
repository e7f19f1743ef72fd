#include "ranges/admin/recovery_selection.h"

#include <string>
#include <utility>

#include <gtest/gtest.h>

namespace quorate::ranges {
namespace {

using SelectedIds = std::vector<std::uint64_t>;

Descriptor listed_range(std::uint64_t id, std::string start, std::string end) {
  return {.id = RangeId(id), .start = std::move(start), .end = std::move(end), .version = 2, .voters = {NodeId(1)}};
}

SelectedIds suspects_among(const std::vector<RangeReport>& ranges, const SelectedIds& selected = {}) {
  SuspectRanges suspects(selected);
  for (const RangeReport& range : ranges) {
    suspects.visit(range);
  }
  SelectedIds ids;
  for (const Descriptor& range : suspects.finish()) {
    ids.push_back(range.id.value());
  }
  return ids;
}

/// A plan that continues the range from its voter, up to `end`.
RangeRecovery recovery_up_to(const Descriptor& range, std::string end) {
  return {range, {range.id, {{range.start, std::move(end), NodeId(1), range.id, range.version}}}};
}

TEST(RecoverySelection, SuspectsEachRangeThatCannotServeOrPrecedesAGapOnce) {
  std::vector<RangeReport> ranges{{listed_range(1, "", "g")}, {listed_range(2, "g", "p")}, {listed_range(3, "p", "")}};
  EXPECT_EQ(suspects_among(ranges), SelectedIds());
  ranges[0].descriptor.end = "c";
  ranges[2].descriptor.end = "x";
  EXPECT_EQ(suspects_among(ranges), (SelectedIds{1, 3}));
  ranges[0].condition = Condition::no_leader;
  ranges[1].condition = Condition::no_majority;
  EXPECT_EQ(suspects_among(ranges), (SelectedIds{1, 2, 3}));
  EXPECT_EQ(suspects_among(ranges, {2, 7}), SelectedIds{2});
}

TEST(RecoverySelection, DropsAnEmptyPlanAndARangeThatItsNeighbourHasAbsorbed) {
  const std::uint64_t transactional = ids_of(KeySpaceKind::transactional).first.value();
  SelectedIds ids;
  for (const RangeRecovery& one : needed_recoveries({
           {listed_range(1, "", "c")},
           recovery_up_to(listed_range(2, "c", "g"), "p"),
           recovery_up_to(listed_range(3, "g", "p"), "p"),
           recovery_up_to(listed_range(4, "p", ""), ""),
           recovery_up_to(listed_range(transactional, "x", ""), ""),
       })) {
    ids.push_back(one.named.id.value());
  }
  EXPECT_EQ(ids, (SelectedIds{2, 4, transactional}));
}

TEST(RecoverySelection, SaysWhatACopyMayHaveLost) {
  const RangeRecovery recovery = recovery_up_to(listed_range(2, "g", "p"), "p");
  const auto loss_after = [&recovery](void (*change)(Copy&)) {
    Copy copy = recovery.plan.copies.front();
    change(copy);
    return recovery.loss_of(copy);
  };
  EXPECT_TRUE(loss_after([](Copy&) {}).starts_with("the last writes, if only the lost nodes had them"));
  EXPECT_TRUE(loss_after([](Copy& copy) { copy.is_damaged = true; }).contains("damage or a rollback"));
  EXPECT_TRUE(loss_after([](Copy& copy) { copy.node = NodeId(4); }).starts_with("ALL WRITES since this copy"));
  EXPECT_TRUE(loss_after([](Copy& copy) { copy.range = RangeId(1); }).starts_with("ALL WRITES since this copy"));
  EXPECT_TRUE(loss_after([](Copy& copy) { copy.version = 1; }).starts_with("ALL WRITES since a split or merge"));
  EXPECT_TRUE(loss_after([](Copy& copy) { copy.range = RangeId(); }).starts_with("ALL KEYS"));
}

}  // namespace
}  // namespace quorate::ranges
