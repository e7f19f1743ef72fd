#include "ranges/mvcc/operations.h"

#include <gtest/gtest.h>

#include "ranges/mvcc/rules_for_test.h"

namespace quorate::ranges::mvcc::test {
namespace {

TEST(Operations, AreValidatedBeforeAnyRuleRuns) {
  constexpr Timestamp kEnd = 1ULL << 63;
  const struct {
    const char* description;
    Operation valid;
    Operation invalid;
  } rows[] = {
      {"the first timestamp", write({.start = 1}), write({.start = 0})},
      {"the last timestamp", write({.start = kEnd - 1}), write({.start = kEnd})},
      {"a commit follows the start", Commit{keys(), 10, 11}, Commit{keys(), 10, 10}},
      {"also in one phase", write({.commit = 11}), write({.commit = 10})},
      {"also for a resolver", ResolveLock{keys(), {{10, 0}}}, ResolveLock{keys(), {{10, 10}}}},
      {"for_update_ts", lock({}), lock({.for_update = 0})},
      {"a reader's timestamp", CheckTxnStatus{key(), 10, kLatest}, CheckTxnStatus{key(), 10, kEnd}},
      {"distinct keys", write({.keys = "ab"}), write({.keys = "aa"})},
      {"a mutation's kind", write({.kind = Kind::check_absent}), write({.kind = Kind{5}})},
      {"its check", write({.check = Check::since_start}), write({.check = Check{3}})},
      {"its assertion", write({.assertion = Assertion::does_not_exist}), write({.assertion = Assertion{3}})},
      {"a key's size", Get{{key(std::string(kMaxUserKeyBytes, 'k'))}},
       Get{{key(std::string(kMaxUserKeyBytes + 1, 'k'))}}},
      {"a reverse scan", Scan{.is_backward = true}, Scan{.is_backward = true, .is_paged = true}},
      {"a paged scan", Scan{.is_paged = true}, Scan{.is_backward = true, .is_paged = true}},
  };
  for (const auto& row : rows) {
    EXPECT_TRUE(validate(row.valid).has_value()) << row.description;
    EXPECT_FALSE(validate(row.invalid).has_value()) << row.description;
  }
}

TEST(Operations, OnlyReadsBypassTheLog) {
  for (const Operation& read : std::vector<Operation>{Get(), Scan(), ScanLocks(), FindGarbage()}) {
    EXPECT_TRUE(is_read(read)) << read.index();
  }
  EXPECT_FALSE(is_read(CheckTxnStatus()));
}

TEST(Operations, TheSizeOfAReplyIncludesTheKeysOfItsLocks) {
  const Reply reply{.errors = {Locked{{.key = key(std::string(5000, 'k'))}}, AlreadyExists()}};
  EXPECT_GT(reply.size_bytes(), 5000U);
}

TEST(KeyEncoding, OnlyAWholeKeyCanBeginARange) {
  for (const std::size_t size : std::array<std::size_t, 4>{1, 8, 9, kMaxUserKeyBytes}) {
    const std::string plain(size, 'k');
    EXPECT_EQ(decode_key(encode_bound(plain)), plain);
    EXPECT_TRUE(can_begin_range(encode_key(plain))) << size;
  }
  for (const std::string& bad : std::vector<std::string>{"", "12345678", "12345678\xFF", "12345678\xFE", "12345678\x01",
                                                         encode_key("a") + "x"}) {
    EXPECT_FALSE(decode_key(bad).has_value()) << bad;
  }
  EXPECT_FALSE(can_begin_range(encode_key("")));
  EXPECT_FALSE(can_begin_range(encode_key(std::string(kMaxUserKeyBytes + 1, 'k'))));
  EXPECT_EQ(encode_bound(""), "");
}

}  // namespace
}  // namespace quorate::ranges::mvcc::test
