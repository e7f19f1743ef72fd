#include "backup/undo.h"

#include <gtest/gtest.h>

namespace quorate::backup {
namespace {

TEST(ChooseUndo, KeepsLaterChangesAndLocksUnlessTold) {
  using enum UndoAction;
  const group::Item old{.value = "old", .version = 1};
  const group::Item bad{.value = "bad", .version = 2};
  const group::Item again{.value = "bad", .version = 3};
  const group::Item guarded{.value = "bad", .acl = "other", .version = 2};
  const group::Item lock{.value = "old", .is_ephemeral = true};
  const std::nullopt_t absent = std::nullopt;
  struct Row {
    MaybeItem before, after, current;
    UndoAction usual, overwriting, with_ephemeral;
  };
  int number = 0;
  // clang-format off
  for (const Row& row : std::vector<Row>{
           {old,    bad,    old,     none,           none,           none},
           {absent, bad,    absent,  none,           none,           none},
           {old,    absent, absent,  create,         create,         create},
           {old,    bad,    bad,     revert,         revert,         revert},
           {absent, bad,    bad,     erase,          erase,          erase},
           {old,    absent, bad,     keep_changed,   revert,         keep_changed},
           {old,    bad,    absent,  keep_changed,   create,         keep_changed},
           {old,    bad,    again,   keep_changed,   revert,         keep_changed},
           {absent, bad,    guarded, keep_changed,   erase,          keep_changed},
           {lock,   absent, absent,  keep_ephemeral, keep_ephemeral, create},
           {old,    lock,   lock,    keep_ephemeral, keep_ephemeral, revert}}) {
    // clang-format on
    SCOPED_TRACE(++number);
    const Change change{"key", row.before, row.after};
    EXPECT_EQ(choose_undo(change, row.current, {}), row.usual);
    EXPECT_EQ(choose_undo(change, row.current, {.overwrites = true}), row.overwriting);
    EXPECT_EQ(choose_undo(change, row.current, {.includes_ephemeral = true}), row.with_ephemeral);
  }
}

TEST(UndoOrder, CreatesParentsFirstAndDeletesThemLast) {
  EXPECT_EQ(undo_order({"/a", "/a/b"}, {"/a", "/n", "/n/c"}), (std::vector<std::string>{"/a", "/a/b", "/n/c", "/n"}));
}

class UndoTest : public ::testing::Test, public LiveKeys {
 protected:
  using enum UndoAction;

  Result<MaybeItem> read(const std::string&) override { return current_; }
  Result<Written> replace(const std::string& key, const MaybeItem&, const MaybeItem&) override {
    writes_ += key + " ";
    return written_;
  }
  Result<std::uint32_t> read_counter(const std::string&) override { return counter_; }
  Status advance_counter(const std::string& key, std::uint32_t steps) override {
    writes_ += key + "+" + std::to_string(steps) + " ";
    return advanced_;
  }

  const Change queue_{"/q", group::Item{.counter = 10}};
  const Change job_{"/q/3", group::Item{.numbered_by = group::NameCounter{"/q", 10}}};
  MaybeItem current_;
  std::uint32_t counter_ = 0;
  Written written_ = Written::done;
  Status advanced_;
  std::string writes_;
  Undo undo_{*this, {.applies = true, .max_counter_steps = 10}};
};

TEST_F(UndoTest, RestoresACounterOnceAndBeforeTheChildren) {
  for (const Change& change : {queue_, job_, job_}) {
    EXPECT_EQ(undo_.undo(change), create);
  }
  EXPECT_TRUE(undo_.finish().empty());
  EXPECT_EQ(writes_, "/q /q+10 /q/3 /q/3 ");
}

TEST_F(UndoTest, RestoresTheCounterOfAnEmptyQueue) {
  EXPECT_EQ(undo_.undo(queue_), create);
  EXPECT_TRUE(undo_.finish().empty());
  EXPECT_EQ(writes_, "/q /q+10 ");
}

TEST_F(UndoTest, LeavesACounterThatIsAhead) {
  counter_ = 11;
  EXPECT_EQ(undo_.undo(job_), create);
  EXPECT_EQ(writes_, "/q/3 ");
}

TEST_F(UndoTest, RepairsAQueueThatCameBackWithoutItsCounter) {
  current_ = job_.before;
  counter_ = 7;
  EXPECT_EQ(undo_.undo(job_), none);
  EXPECT_EQ(writes_, "/q+3 ");
}

TEST_F(UndoTest, CreatesNoChildThatWouldBlockItsQueue) {
  EXPECT_FALSE(Undo(*this, {.applies = true, .max_counter_steps = 9}).undo(job_));
  advanced_ = fail(ErrorCode::permission_denied, "");
  EXPECT_FALSE(undo_.undo(job_));
  EXPECT_FALSE(undo_.undo(job_));
  EXPECT_EQ(writes_, "/q+10 ");
}

TEST_F(UndoTest, ADryRunWritesNothing) {
  Undo dry(*this, {});
  EXPECT_EQ(dry.undo(queue_), create);
  EXPECT_EQ(dry.undo(job_), create);
  EXPECT_TRUE(dry.finish().empty());
  EXPECT_EQ(writes_, "");
}

TEST_F(UndoTest, KeepsAKeyWhoseWriteIsRefused) {
  written_ = Written::has_changed;
  EXPECT_EQ(undo_.undo(queue_), keep_changed);
  written_ = Written::has_children;
  EXPECT_EQ(undo_.undo(queue_), keep_parent);
}

}  // namespace
}  // namespace quorate::backup
