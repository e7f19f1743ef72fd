#include "net/peer/framing/reassembler.h"

#include <gtest/gtest.h>

#include "net/peer/framing/fragment.h"

namespace quorate::peer {
namespace {

class ReassemblerTest : public testing::Test {
 protected:
  /// Returns the message that the fragment completes, "damaged", or nothing.
  std::string add(const FragmentHeader& header, std::string_view part, GroupId group = GroupId(1)) {
    Frame frame{.type = FrameType::fragment,
                .channel = 1,
                .group = group,
                .body = Buffer::adopt(std::string(encode_fragment_header(header).view()).append(part))};
    const Reassembler::Found found = reassembler.add(frame);
    if (found == Reassembler::Found::damaged) {
      return "damaged";
    }
    return found == Reassembler::Found::message ? std::string(frame.body.view()) : "";
  }

  Reassembler reassembler{1000, 2000};
};

TEST_F(ReassemblerTest, NeverJoinsPartsOfTwoMessagesOrAroundAGap) {
  EXPECT_EQ(add({1, 4, 0}, "ab"), "");
  EXPECT_EQ(add({2, 4, 2}, "CD"), "");
  EXPECT_EQ(add({3, 6, 0}, "ef"), "");
  EXPECT_EQ(add({3, 6, 4}, "ij"), "");
  EXPECT_EQ(add({3, 6, 0}, "ef"), "") << "a duplicate";
  EXPECT_EQ(add({1, 4, 2}, "cd"), "") << "a late one";
  EXPECT_EQ(add({3, 6, 2}, "gh"), "");
  EXPECT_EQ(add({3, 6, 4}, "ij"), "efghij");
}

TEST_F(ReassemblerTest, ImpossibleSizesAreDamage) {
  EXPECT_EQ(add({1, 1001, 0}, "ab"), "damaged");
  EXPECT_EQ(add({1, 4, 3}, "ab"), "damaged");
}

TEST_F(ReassemblerTest, IncompleteMessagesTakeBoundedMemory) {
  const std::string half(500, 'x');
  EXPECT_EQ(add({1, 1000, 0}, half, GroupId(1)), "");
  EXPECT_EQ(add({2, 1000, 0}, half, GroupId(2)), "");
  EXPECT_EQ(add({2, 1000, 500}, half, GroupId(2)), "") << "it was dropped";
  EXPECT_EQ(add({1, 1000, 500}, half, GroupId(1)), half + half);
  EXPECT_EQ(add({3, 1000, 0}, half + half, GroupId(2)), half + half);
}

}  // namespace
}  // namespace quorate::peer
