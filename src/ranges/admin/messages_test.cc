#include "ranges/admin/messages.h"

#include <variant>

#include <gtest/gtest.h>

#include "codec/field_writer.h"

namespace quorate::ranges {
namespace {

TEST(OperatorMessages, AStepHasTheDocumentedFields) {
  const Step step{.range = RangeId(7), .voters = {NodeId(1), NodeId(2)}, .reason = "w"};
  codec::FieldWriter fields;
  fields.number(1, 1).number(2, 7).number(3, 1).number(3, 2).number(4, 0).number(5, 0).bytes(6, "w");
  const std::string bytes = codec::FieldWriter().bytes(2, fields.take()).take();
  EXPECT_EQ(encode_call(AdminCommand(StepCommand{step})), bytes);
  const std::optional<AdminCommand> decoded = decode_admin_command(bytes);
  ASSERT_TRUE(decoded);
  EXPECT_TRUE(std::get<StepCommand>(*decoded).step == step);
}

TEST(OperatorMessages, AStepOfAnUnknownKindIsRefused) {
  for (const unsigned kind : {0U, 4U, 257U}) {
    EXPECT_FALSE(
        decode_admin_command(codec::FieldWriter().bytes(2, codec::FieldWriter().number(1, kind).take()).take()));
  }
}

TEST(OperatorMessages, ARangeNeedsADescriptorButNoStep) {
  RangeList list;
  list.ranges.emplace_back();
  EXPECT_FALSE(decode_range_list(encode_call(list)));
  EXPECT_FALSE(decode_range_list("\x0A\x02\x08\x01")) << "a number in the place of the descriptor";
  list.ranges[0].descriptor.id = RangeId(7);
  const std::optional<RangeList> decoded = decode_range_list(encode_call(list));
  ASSERT_TRUE(decoded);
  EXPECT_TRUE(decoded->ranges.at(0).descriptor == list.ranges[0].descriptor);
  EXPECT_FALSE(decoded->ranges.at(0).step);
}

}  // namespace
}  // namespace quorate::ranges
