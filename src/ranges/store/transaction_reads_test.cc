#include "ranges/store/transaction_reads.h"

#include <gtest/gtest.h>

#include "ranges/mvcc/rules_for_test.h"
#include "ranges/store/record_format.h"
#include "ranges/store/transaction_cursor.h"
#include "ranges/store/world_for_test.h"

namespace quorate::ranges::transaction_reads_test {
namespace {

using mvcc::test::key;
using mvcc::test::keys;
using mvcc::test::write;

constexpr RangeId kRange = ids_of(KeySpaceKind::transactional).first;

/// "a=5" is a value of 5 bytes, "a?" a row that is locked, "a!" a lock, and "..." a further page.
std::string list(const mvcc::Reply& reply) {
  std::string text;
  for (const mvcc::Row& row : reply.rows) {
    text.append(" ").append(row.key.view()).append(row.is_locked ? "?" : "=");
    text.append(row.is_locked ? "" : std::to_string(row.value.size()));
  }
  for (const mvcc::Lock& lock : reply.locks) {
    text.append(" ").append(lock.key.view()).append("!");
  }
  return text.append(reply.next.empty() && reply.removal.next.empty() ? "" : " ...").erase(0, 1);
}

TEST(TransactionReads, ReturnWhatTheirTimestampAndBoundsSelect) {
  RangeWorld world(1, /*page_bytes=*/1000, kRange);
  world.hash_every = UINT64_MAX;
  for (const mvcc::Operation& operation :
       {write({.start = 2, .commit = 5, .value_bytes = 70'000}), write({.keys = "abx", .commit = 20}),
        write({.keys = "c", .start = 30}), write({.keys = "dy", .start = 40})}) {
    world.apply(kRange, operation);
  }
  EXPECT_EQ(list(world.read(kRange, mvcc::Scan{{}, key("b"), {20}, 9}).transactional()), "a=1");
  world.apply(kRange, Split{{bytes_of(mvcc::encode_key("x"))}, kRange.next()});
  const struct {
    const char* description;
    mvcc::Operation read;
    const char* reply;
  } rows[] = {
      {"before an old version", mvcc::Get{keys("ab"), {4}}, ""},
      {"at an old version", mvcc::Get{keys("ab"), {5}}, "a=70000"},
      {"just before the next", mvcc::Get{keys("ab"), {19}}, "a=70000"},
      {"versions and locks", mvcc::Get{keys("dcaa"), {30}}, "a=1 c?"},
      {"no keys", mvcc::Get{{}, {30}}, ""},
      {"an open end", mvcc::Scan{{}, {}, {20}, 9}, "a=1 b=1"},
      {"an end in the range", mvcc::Scan{{}, key("b"), {20}, 9}, "a=1"},
      {"an end after the range", mvcc::Scan{{}, key("z"), {20}, 9}, "a=1 b=1"},
      {"a limit", mvcc::Scan{{}, {}, {40}, 3}, "a=1 b=1 c?"},
      {"a limit of 0", mvcc::Scan{{}, {}, {40}, 0}, ""},
      {"only keys", mvcc::Scan{.snapshot = {.ts = 5, .committed = {30}}, .limit = 9, .keys_only = true}, "a=0 c=0"},
      {"all pages", mvcc::Scan{.snapshot = {.ts = 5, .committed = {30}}, .limit = 9}, "a=70000 c=1"},
      {"the first page", mvcc::Scan{.snapshot = {.ts = 5, .committed = {30}}, .limit = 9, .is_paged = true},
       "a=70000 ..."},
      {"the last page", mvcc::Scan{.snapshot = {20}, .limit = 9, .is_paged = true}, "a=1 b=1"},
      {"all locks", mvcc::ScanLocks{.max_ts = 40}, "c! d!"},
      {"the oldest lock", mvcc::ScanLocks{.max_ts = 30}, "c!"},
      {"one lock", mvcc::ScanLocks{.max_ts = 40, .limit = 1}, "c!"},
      {"those of some transactions", mvcc::ScanLocks{.max_ts = 40, .transactions = {50, 45, 40}}, "d!"},
      {"the first page of GC", mvcc::FindGarbage(), "..."},
      {"the last page of GC", mvcc::FindGarbage{.from = key("b")}, ""},
  };
  for (const auto& row : rows) {
    const Reply reply = world.read(kRange, row.read);
    EXPECT_EQ(reply.code, ReplyCode::done) << row.description;
    EXPECT_EQ(list(reply.transactional()), row.reply) << row.description;
  }
}

// The target of a merge has the source's records before it owns them.
TEST(TransactionReads, ReachTheLastKeyButNeverPassTheEndOfTheRange) {
  RangeWorld world(1, /*page_bytes=*/1000, kRange);
  world.apply(kRange, write({.keys = "a\xFF", .start = 2, .commit = 5}));
  world.apply(kRange, write({.keys = "\xFF", .commit = 20}));
  EXPECT_EQ(list(world.read(kRange, mvcc::Get{keys("a\xFF"), {5}}).transactional()), "a=1 \xFF=1");
  RangeState target = world.state_machine(kRange).state();
  target.descriptor.end = mvcc::encode_key("x");
  for (const ByteView to : {"", "\xFF\xFF"}) {
    const auto cursor =
        open_transaction_read(mvcc::Scan{{}, key(to), {20}, 9}, target, world.state_machine(kRange).records());
    EXPECT_EQ(env::read_page(*cursor, 1000).value().sizes.size(), 1U);
  }
}

/// Yields the given records, all under one key.
class ListCursor final : public env::RecordCursor {
 public:
  explicit ListCursor(std::vector<std::string> values, bool is_in_cache = false)
      : values_(std::move(values)), is_in_cache_(is_in_cache) {
    for (std::string& one : values_) {
      one.insert(one.begin(), '\0');  // it never expires
    }
  }
  [[nodiscard]] bool valid() const override { return at_ < values_.size(); }
  [[nodiscard]] ByteView key() const override { return key_; }
  [[nodiscard]] ByteView value() const override { return values_.at(at_); }
  void next() override { ++at_; }
  [[nodiscard]] Status status() const override { return {}; }
  [[nodiscard]] bool is_cached() override { return is_in_cache_; }
  void jump_to(const env::Selection::Interval& interval) override { jumped_to = interval; }

  env::Selection::Interval jumped_to;

 private:
  const std::string key_ = std::string(records::kPrefixBytes, 'p') + mvcc::encode_key("a");
  std::vector<std::string> values_;
  const bool is_in_cache_;
  std::size_t at_ = 0;
};

TEST(TransactionReads, FailAtADamagedRecord) {
  const std::string replaced = mvcc::encode_head({.replaced_ts = 20});
  const std::string lock = mvcc::encode_timestamp(10);
  const struct {
    const char* description;
    bool reads_locks;
    std::vector<std::string> walked;
    std::vector<std::string> looked_up;
  } rows[] = {
      {"a malformed head", false, {""}, {}},
      {"a missing version", false, {replaced}, {}},
      {"a malformed version", false, {replaced}, {""}},
      {"a malformed lock", true, {""}, {}},
      {"a lock with a malformed head", true, {lock}, {""}},
      {"a lock that its head does not have", true, {lock}, {replaced}},
  };
  for (const auto& row : rows) {
    CursorPair cursors{std::make_unique<ListCursor>(row.walked), std::make_unique<ListCursor>(row.looked_up)};
    const auto cursor = row.reads_locks ? open_locks(std::move(cursors), {.max_ts = 10})
                                        : open_versions(std::move(cursors), {10}, 9, false);
    EXPECT_FALSE(env::read_page(*cursor, 1000).has_value()) << row.description;
  }
  ListCursor garbage({"", replaced});
  mvcc::Reply reply;
  EXPECT_FALSE(add_page(mvcc::FindGarbage{99}, env::read_page(garbage, 1000).value(), reply).has_value());
}

TEST(TransactionReads, LookUpALargeValueByItsExactKeyWithoutBlockingTheLoop) {
  const std::vector<std::string> heads{mvcc::encode_head({.present = {2, 5, {2000}}})};
  for (const bool is_cached : {false, true}) {
    auto values = std::make_unique<ListCursor>(std::vector<std::string>{"large"}, is_cached);
    const auto& [from, to] = values->jumped_to;
    const auto cursor = open_versions({std::make_unique<ListCursor>(heads, true), std::move(values)}, {10}, 9, false);
    EXPECT_EQ(cursor->is_cached(), is_cached);
    EXPECT_TRUE(cursor->valid());
    EXPECT_TRUE(!from.empty() && to.empty()) << "a later value must not stand in for a missing one";
  }
}

}  // namespace
}  // namespace quorate::ranges::transaction_reads_test
