#include "consensus/replicated_log/hard_state.h"

#include <string>

#include <gtest/gtest.h>

#include "codec/writer.h"
#include "consensus/replicated_log/describe.h"

namespace quorate::consensus {
namespace {

TEST(hard_state, reads_back_and_refuses) {
  const HardState state{Term(7), NodeId(0xFFFFFFFFFFFFFFFF)};
  EXPECT_EQ(decode_hard_state(encode(state).view()), state);
  EXPECT_EQ(decode_hard_state({}), HardState{});
  const std::string whole(encode(state).view());
  EXPECT_FALSE(decode_hard_state(whole.substr(0, whole.size() - 1)));
  EXPECT_FALSE(decode_hard_state(whole + "x"));
  EXPECT_FALSE(decode_hard_state("\2\1\1"));
  codec::Writer writer;
  writer.bytes(whole);
  codec::write_added_field(writer, 1, "skipped");
  EXPECT_EQ(decode_hard_state(writer.view()), state);
  codec::write_critical_field(writer, 2, 9, "");
  codec::UnknownField unknown;
  EXPECT_FALSE(decode_hard_state(writer.view(), &unknown));
  EXPECT_EQ(unknown.number, 2U);
}

TEST(hard_state_words, show_term_and_vote_and_are_read_back) {
  EXPECT_EQ(describe_state({}), "term 0 vote none") << "a new replica's";
  for (const HardState& state :
       {HardState{}, HardState{.term = Term(2)}, HardState{.term = Term(12), .vote = NodeId(3)}}) {
    const Buffer blob = encode(state);
    const std::optional<Buffer> again = parse_state(describe_state(blob.view()));
    ASSERT_TRUE(again.has_value());
    EXPECT_EQ(decode_hard_state(again->view()), state);
  }
  EXPECT_EQ(decode_hard_state(parse_state("term 4")->view()), HardState{.term = Term(4)});
  for (const char* text : {"", "term", "term x", "vote n1", "term 2 vote", "term 2 vote 3", "term 2 vote n3 "}) {
    EXPECT_FALSE(parse_state(text).has_value()) << text;
  }
}

}  // namespace
}  // namespace quorate::consensus
