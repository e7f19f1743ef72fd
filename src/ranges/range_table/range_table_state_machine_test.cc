#include "ranges/range_table/range_table_state_machine.h"

#include <algorithm>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "env/memory/record_store.h"
#include "simulator/fakes/loop.h"

namespace quorate::ranges {
namespace {

Descriptor range(std::uint64_t id, std::string start, std::string end, std::uint64_t version) {
  return {.id = RangeId(id),
          .start = std::move(start),
          .end = std::move(end),
          .version = version,
          .voters = {NodeId(1)},
          .members_index = LogIndex(1)};
}

struct TestRangeTable : RangeTableObserver {
  TestRangeTable() {
    apply(BootstrapFirstRange{{NodeId(1)}});
    apply(AllocateIds{10});
  }
  RangeId apply(const RangeTableCommand& command) {
    group::Work work;
    const Buffer bytes = group::encode_command({}, encode_range_table_command(command).view());
    EXPECT_EQ(state_machine.apply({state_machine.applied().next(), Term(1)}, bytes, work, {}), group::WorkStatus::done);
    return result;
  }
  /// "1:-m 2:m-"
  [[nodiscard]] std::string text() const {
    std::string text;
    for (const auto& [start, entry] : state_machine.table().ranges) {
      text += (text.empty() ? "" : " ") + std::to_string(entry.descriptor.id.value()) + ":" + start + "-" +
              entry.descriptor.end;
    }
    return text;
  }
  void on_command_applied(const group::RequestOrigin& /*origin*/, RangeId the_result) override { result = the_result; }
  void on_entry_changed(RangeId /*range*/) override {}
  void on_nodes_changed() override {}
  void on_replaced() override {}

  fakes::TestLoop loop;
  fakes::TestEntropy entropy{1};
  env::MemoryRecords records;
  env::MemoryRecordStore store{records, loop, loop, entropy};
  RangeTableStateMachine state_machine{GroupId(7), ids_of(KeySpaceKind::raw), store, *this};
  RangeId result;
};

TEST(RangeTable, ReportsInAnyOrderGiveTheSameTable) {
  // Range 1 splits at m, absorbs that child again, and splits at g.
  const std::vector<Descriptor> history{range(1, "", "m", 2), range(2, "m", "", 2), range(1, "", "", 3),
                                        range(1, "", "g", 4), range(3, "g", "", 4)};
  std::vector<std::size_t> order{0, 1, 2, 3, 4};
  do {
    TestRangeTable range_table;
    for (const std::size_t next : order) {
      range_table.apply(ReportDescriptors{{history[next]}});
    }
    ASSERT_EQ(range_table.text(), "1:-g 3:g-");
    ASSERT_EQ(range_table.state_machine.table().gone, std::set{RangeId(2)});
  } while (std::ranges::next_permutation(order).found);
}

TEST(RangeTable, AReplacementTakesTheKeysOfUnreportedChildren) {
  TestRangeTable range_table;
  range_table.apply(ReportDescriptors{{range(1, "", "g", 3), range(2, "t", "", 2)}});
  EXPECT_EQ(range_table.apply(ReplaceRange{range(1, "", "", 1), NodeId(2)}), RangeId())
      << "the operator saw an older range";
  EXPECT_EQ(range_table.apply(ReplaceRange{range(1, "", "g", 3), NodeId(2)}), RangeId(12));
  range_table.apply(ReportDescriptors{{range(3, "g", "t", 3), range(1, "", "c", 4)}});
  EXPECT_EQ(range_table.text(), "12:-t 2:t-");
}

TEST(RangeTable, ARangeMayHaveSeveralReplacements) {
  TestRangeTable range_table;
  range_table.apply(ReportDescriptors{{range(1, "", "t", 2), range(2, "t", "", 2)}});
  range_table.apply(
      ReplaceRange{range(1, "", "t", 2), NodeId(2), {{"g", NodeId(3)}, {"m", NodeId(2)}, {"x", NodeId(3)}}});
  EXPECT_EQ(range_table.text(), "12:-g 13:g-m 14:m-t 2:t-");
  EXPECT_EQ(range_table.state_machine.table().find("h")->descriptor.voters, std::vector{NodeId(3)});
}

TEST(RangeTable, FillsOnlyAGapThatTheOperatorHasSeen) {
  TestRangeTable range_table;
  range_table.apply(ReportDescriptors{{range(1, "", "g", 3), range(2, "t", "x", 2), range(4, "x", "", 2)}});
  EXPECT_EQ(range_table.apply(FillGap{range(2, "t", "x", 2), NodeId(2)}), RangeId()) << "no gap follows";
  EXPECT_EQ(range_table.apply(FillGap{range(1, "", "m", 2), NodeId(2)}), RangeId()) << "the range has split again";
  EXPECT_EQ(range_table.apply(FillGap{range(1, "", "g", 3), NodeId(2)}), RangeId(13));
  range_table.apply(ReportDescriptors{{range(3, "g", "t", 3)}});
  EXPECT_EQ(range_table.text(), "1:-g 13:g-t 2:t-x 4:x-");
}

TEST(RangeTable, RecordsHaveExactlyTheCollectedCommands) {
  TestRangeTable range_table;
  range_table.apply(RegisterNode{{.id = NodeId(1), .name = "n1", .zone = "a"}});
  range_table.apply(SetDraining{NodeId(1), true});
  range_table.apply(RegisterNode{{.id = NodeId(1), .name = "n1", .zone = "b"}});
  EXPECT_TRUE(range_table.state_machine.table().nodes.at(NodeId(1)).is_draining);
  range_table.apply(ReportDescriptors{{range(1, "", "m", 2), range(2, "m", "", 2)}});
  for (const char* const history : {"one", "other", "one"}) {
    range_table.apply(RecordEnd{RangeId(2), history});
  }
  range_table.apply(NoteRollback{NodeId(1)});
  range_table.apply(ReplaceRange{range(2, "m", "", 2), NodeId(1)});
  const LogIndex durable = range_table.state_machine.applied();
  Hasher before;
  range_table.state_machine.hash_into(before);
  range_table.apply(AllocateIds{5});

  env::RecordBatch batch;
  ASSERT_EQ(range_table.state_machine.collect(durable, batch), durable);
  ASSERT_TRUE(range_table.store.write(std::move(batch)));
  ASSERT_EQ(range_table.state_machine.recover(group::kFirstGeneration), durable);
  Hasher after;
  range_table.state_machine.hash_into(after);
  EXPECT_EQ(after.value(), before.value());
  EXPECT_EQ(range_table.state_machine.table().replaced, std::set{RangeId(2)});
  EXPECT_EQ(range_table.state_machine.table().ends.at(RangeId(2)), (std::vector<std::string>{"one", "other"}));
  EXPECT_TRUE(range_table.state_machine.table().nodes.at(NodeId(1)).has_seen_rollback);
}

}  // namespace
}  // namespace quorate::ranges
