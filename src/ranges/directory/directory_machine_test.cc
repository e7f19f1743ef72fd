#include "ranges/directory/directory_machine.h"

#include <algorithm>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "env/memory/record_store.h"
#include "testing/fakes/loop.h"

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

struct TestDirectory : DirectoryObserver {
  TestDirectory() {
    execute(FoundFirst{{NodeId(1)}});
    execute(TakeIds{10});
  }
  RangeId execute(const DirectoryCommand& command) {
    state::Work work;
    const Buffer bytes = state::encode_command({}, encode_directory_command(command).view());
    EXPECT_EQ(machine.apply({machine.applied().next(), Term(1)}, bytes, work, {}), state::Execution::done);
    return result;
  }
  /// "1:-m 2:m-"
  [[nodiscard]] std::string text() const {
    std::string text;
    for (const auto& [start, entry] : machine.directory().ranges) {
      text += (text.empty() ? "" : " ") + std::to_string(entry.descriptor.id.value()) + ":" + start + "-" +
              entry.descriptor.end;
    }
    return text;
  }
  void on_executed(const state::RequestOrigin& /*origin*/, RangeId the_result) override { result = the_result; }
  void on_entry_changed(RangeId /*range*/) override {}
  void on_nodes_changed() override {}
  void on_replaced() override {}

  storage::TestLoop loop;
  storage::TestEntropy entropy{1};
  storage::MemoryRecords records;
  storage::MemoryRecordStore store{records, loop, loop, entropy};
  DirectoryMachine machine{GroupId(7), ids_of(KeySpaceKind::raw), store, *this};
  RangeId result;
};

TEST(Directory, ReportsInAnyOrderGiveTheSameTable) {
  // Range 1 splits at m, absorbs that child again, and splits at g.
  const std::vector<Descriptor> history{range(1, "", "m", 2), range(2, "m", "", 2), range(1, "", "", 3),
                                        range(1, "", "g", 4), range(3, "g", "", 4)};
  std::vector<std::size_t> order{0, 1, 2, 3, 4};
  do {
    TestDirectory directory;
    for (const std::size_t next : order) {
      directory.execute(Report{{history[next]}});
    }
    ASSERT_EQ(directory.text(), "1:-g 3:g-");
    ASSERT_EQ(directory.machine.directory().gone, std::set{RangeId(2)});
  } while (std::ranges::next_permutation(order).found);
}

TEST(Directory, AReplacementTakesTheKeysOfUnreportedChildren) {
  TestDirectory directory;
  directory.execute(Report{{range(1, "", "g", 3), range(2, "t", "", 2)}});
  EXPECT_EQ(directory.execute(Replace{range(1, "", "", 1), NodeId(2)}), RangeId()) << "the operator saw an older range";
  EXPECT_EQ(directory.execute(Replace{range(1, "", "g", 3), NodeId(2)}), RangeId(12));
  directory.execute(Report{{range(3, "g", "t", 3), range(1, "", "c", 4)}});
  EXPECT_EQ(directory.text(), "12:-t 2:t-");
}

TEST(Directory, ARangeMayHaveSeveralHeirs) {
  TestDirectory directory;
  directory.execute(Report{{range(1, "", "t", 2), range(2, "t", "", 2)}});
  directory.execute(Replace{range(1, "", "t", 2), NodeId(2), {{"g", NodeId(3)}, {"m", NodeId(2)}, {"x", NodeId(3)}}});
  EXPECT_EQ(directory.text(), "12:-g 13:g-m 14:m-t 2:t-");
  EXPECT_EQ(directory.machine.directory().find("h")->descriptor.voters, std::vector{NodeId(3)});
}

TEST(Directory, FillsOnlyAGapThatTheOperatorHasSeen) {
  TestDirectory directory;
  directory.execute(Report{{range(1, "", "g", 3), range(2, "t", "x", 2), range(4, "x", "", 2)}});
  EXPECT_EQ(directory.execute(FillGap{range(2, "t", "x", 2), NodeId(2)}), RangeId()) << "no gap follows";
  EXPECT_EQ(directory.execute(FillGap{range(1, "", "m", 2), NodeId(2)}), RangeId()) << "the range has split again";
  EXPECT_EQ(directory.execute(FillGap{range(1, "", "g", 3), NodeId(2)}), RangeId(13));
  directory.execute(Report{{range(3, "g", "t", 3)}});
  EXPECT_EQ(directory.text(), "1:-g 13:g-t 2:t-x 4:x-");
}

TEST(Directory, RecordsHaveExactlyTheCollectedCommands) {
  TestDirectory directory;
  directory.execute(Register{{.id = NodeId(1), .name = "n1", .zone = "a"}});
  directory.execute(SetDraining{NodeId(1), true});
  directory.execute(Register{{.id = NodeId(1), .name = "n1", .zone = "b"}});
  EXPECT_TRUE(directory.machine.directory().nodes.at(NodeId(1)).is_draining);
  directory.execute(Report{{range(1, "", "m", 2), range(2, "m", "", 2)}});
  directory.execute(Replace{range(2, "m", "", 2), NodeId(1)});
  const LogIndex durable = directory.machine.applied();
  Hasher before;
  directory.machine.hash_into(before);
  directory.execute(TakeIds{5});

  env::RecordBatch batch;
  ASSERT_EQ(directory.machine.collect(durable, batch), durable);
  ASSERT_TRUE(directory.store.write(std::move(batch)));
  ASSERT_EQ(directory.machine.recover(state::kFirstGeneration), durable);
  Hasher after;
  directory.machine.hash_into(after);
  EXPECT_EQ(after.value(), before.value());
  EXPECT_EQ(directory.machine.directory().replaced, std::set{RangeId(2)});
}

}  // namespace
}  // namespace quorate::ranges
