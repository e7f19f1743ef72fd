#include "ranges/service/policy/newest_copy.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "node/replicas/erasure_proof.h"

namespace quorate::ranges {
namespace {

Copy copy_on(std::uint64_t node, std::uint64_t range, std::string start, std::string end, std::uint64_t version,
             std::uint64_t last = 1, std::uint64_t term = 1) {
  return {.start = std::move(start),
          .end = std::move(end),
          .node = NodeId(node),
          .range = RangeId(range),
          .version = version,
          .applied = LogIndex(1),
          .last = {LogIndex(last), Term(term)},
          .until = LogIndex(last)};
}

/// "a-m:3 m-:0", with the nodes.
std::string cover_text(const std::vector<Copy>& copies, ByteView start, ByteView end) {
  std::string text;
  for (const Copy& copy : newest_copies(copies, start, end)) {
    text += (text.empty() ? "" : " ") + copy.start + "-" + copy.end + ":" + std::to_string(copy.node.value());
  }
  return text;
}

TEST(NewestCopies, FillAnIntervalFromSeveralRangesAndNameTheRest) {
  const std::vector copies{copy_on(1, 1, "", "t", 2, 900), copy_on(2, 5, "g", "m", 4), copy_on(3, 6, "x", "z", 3)};
  EXPECT_EQ(cover_text(copies, "c", ""), "c-g:1 g-m:2 m-t:1 t-x:0 x-z:3 z-:0");
  EXPECT_EQ(cover_text({}, "", ""), "-:0");
  EXPECT_EQ(decode_copies(encode_copies(copies)), copies);
}

TEST(NewestCopies, OfOneRangeFollowTheLogAndNotTheVersion) {
  EXPECT_EQ(cover_text({copy_on(1, 1, "", "", 3, 10), copy_on(2, 1, "", "", 2, 20)}, "", ""), "-:2");
  std::vector copies{copy_on(1, 1, "", "", 2, 30, 1), copy_on(2, 1, "", "", 2, 20, 2)};
  EXPECT_EQ(cover_text(copies, "", ""), "-:2") << "the longer log is that of a deposed leader";
  copies[0].applied = LogIndex(25);
  EXPECT_EQ(cover_text(copies, "", ""), "-:1");
}

// Figure 8 of the Raft paper: entry 2 of term 2 was committed later, and the leader of term 3 never got it.
TEST(NewestCopies, KeepAnAppliedEntryAgainstAStaleOneOfAHigherTerm) {
  const auto copy_with = [](std::uint64_t member, std::uint64_t term) {
    Copy copy = copy_on(member, 1, "", "", 1, 2, term);
    copy.history =
        node::encode_held_history({{{{LogIndex(1), LogIndex(1), Term(1)}, {LogIndex(2), LogIndex(2), Term(term)}}}});
    return copy;
  };
  std::vector copies{copy_with(1, 2), copy_with(2, 3)};
  EXPECT_EQ(cover_text(copies, "", ""), "-:2") << "no survivor knows of the commit";
  copies[0].applied = LogIndex(2);
  EXPECT_EQ(cover_text(copies, "", ""), "-:1");
}

TEST(NewestCopies, OfSeveralRangesFollowTheVersionAndNotTheId) {
  const std::vector copies{copy_on(1, 1, "", "p", 3), copy_on(2, 2, "g", "t", 2), copy_on(3, 3, "p", "", 2)};
  EXPECT_EQ(cover_text(copies, "", "p"), "-p:1");
  EXPECT_EQ(cover_text(copies, "k", "x"), "k-p:1 p-t:2 t-x:3");
}

TEST(NewestCopies, OverlapAnIntervalOnlyIfTheyShareAKey) {
  const Copy copy = copy_on(1, 1, "g", "p", 1);
  EXPECT_TRUE(copy.overlaps("a", "h"));
  EXPECT_TRUE(copy.overlaps("o", ""));
  EXPECT_FALSE(copy.overlaps("a", "g"));
  EXPECT_FALSE(copy.overlaps("p", ""));
  EXPECT_TRUE(copy_on(1, 1, "g", "", 1).overlaps("x", "z"));
}

}  // namespace
}  // namespace quorate::ranges
