#include "codec/field_list.h"

#include <gtest/gtest.h>

namespace quorate::codec {
namespace {

struct ListedPart {
  Buffer key{};
};
struct Listed {
  NodeId node{};
  std::string name{};
  bool flag = true;
  std::uint64_t rare = 0;
  std::vector<NodeId> nodes{};
  std::vector<ListedPart> parts{};
};
constexpr auto kListedPartFields = [](auto& field, auto& part) { field(1, part.key); };
constexpr auto kListedFields = [](auto& field, auto& listed) {
  field.in_order(listed.node, listed.name, listed.flag);
  field.if_set(4, listed.rare);
  field(6, listed.nodes);
  field(5, listed.parts, kListedPartFields);
};

TEST(FieldList, WritesFieldsInTheOrderOfTheListAndReadsThemBack) {
  const Listed listed{.flag = false, .nodes = {NodeId(7), NodeId(8)}, .parts = {ListedPart{Buffer::copy_of("k")}}};
  FieldWriter expected;
  expected.number(1, 0).bytes(2, "").flag(3, false).number(6, 7).number(6, 8);
  const std::string bytes = expected.bytes(5, FieldWriter().bytes(1, "k").take()).take();
  EXPECT_EQ(encode_message(listed, kListedFields), bytes);
  const std::optional<Listed> decoded = decode_message<Listed>(bytes, kListedFields);
  ASSERT_TRUE(decoded);
  EXPECT_EQ(encode_message(*decoded, kListedFields), bytes);
}

TEST(FieldList, SkipsUnknownFieldsAndOtherWireTypesAndTakesTheLastOccurrence) {
  const std::string bytes = FieldWriter().number(1, 1).number(1, 2).bytes(1, "x").bytes(3, "x").number(9, 1).take();
  const std::optional<Listed> decoded = decode_message<Listed>(bytes, kListedFields);
  ASSERT_TRUE(decoded);
  EXPECT_EQ(decoded->node.value(), 2U);
  EXPECT_TRUE(decoded->flag);
}

TEST(FieldList, RefusesAMalformedMessageOrPart) {
  const std::string truncated = "\x08";
  EXPECT_FALSE(decode_message<Listed>(truncated, kListedFields));
  EXPECT_FALSE(decode_message<Listed>(FieldWriter().bytes(5, truncated).bytes(5, "").take(), kListedFields));
}

}  // namespace
}  // namespace quorate::codec
