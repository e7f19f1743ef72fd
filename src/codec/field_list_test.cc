#include "codec/field_list.h"

#include <chrono>
#include <set>
#include <variant>
#include <vector>

#include <gtest/gtest.h>

#include "base/match.h"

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

enum class Colour : std::uint8_t { red, green };
struct Dot {
  Colour colour = Colour::red;
  std::optional<std::chrono::milliseconds> age;
};
struct Line {
  std::set<NodeId> nodes;
  std::vector<Dot> dots;
};
using Shape = std::variant<Dot, Line>;

constexpr auto kDotFields = [](auto& field, Is<Dot> auto& dot) {
  field.up_to(2, dot.colour, Colour::green);
  field(3, dot.age);
};
constexpr auto kLineFields = [](auto& field, Is<Line> auto& line) {
  field(2, line.nodes);
  field.each_readable(3, line.dots, kDotFields);
  field.require([&] { return !line.nodes.empty(); });
};
constexpr Match kTaggedFields{kDotFields, kLineFields,
                              [](auto& field, Is<Shape> auto& shape) { field.tagged(1, shape); }};
constexpr Match kOneOfFields{kDotFields, kLineFields, [](auto& field, Is<Shape> auto& shape) {
                               const bool is_known = field.one_of(5, shape);
                               field.require([is_known] { return is_known; });
                             }};

TEST(FieldList, WritesAVariantWithItsPositionOrAsOneField) {
  const Shape line = Line{.nodes = {NodeId(4)}, .dots = {Dot{.age = std::chrono::milliseconds(0)}}};
  const std::string own = FieldWriter().number(2, 4).bytes(3, FieldWriter().number(2, 0).number(3, 0).take()).take();
  const auto check = [&line](const auto& fields, const std::string& bytes) {
    EXPECT_EQ(encode_message(line, fields), bytes);
    EXPECT_EQ(encode_message(decode_message<Shape>(bytes, fields).value_or(Shape()), fields), bytes);
    EXPECT_EQ(encode_to_buffer(line, fields, "x").view(), "x" + bytes);
  };
  check(kTaggedFields, FieldWriter().number(1, 2).take() + own);
  check(kOneOfFields, FieldWriter().bytes(6, own).take());
}

TEST(FieldList, RefusesAMissingOrUnknownAlternative) {
  EXPECT_FALSE(decode_message<Shape>("", kTaggedFields));
  EXPECT_FALSE(decode_message<Shape>(FieldWriter().number(1, 0).take(), kTaggedFields));
  EXPECT_FALSE(decode_message<Shape>(FieldWriter().number(1, 3).take(), kTaggedFields));
  EXPECT_FALSE(decode_message<Shape>(FieldWriter().bytes(4, "").bytes(7, "").take(), kOneOfFields));
}

TEST(FieldList, ChecksWhatAListRequires) {
  const std::string truncates_to_green = FieldWriter().number(2, 257).take();
  EXPECT_FALSE(decode_message<Dot>(truncates_to_green, kDotFields));
  EXPECT_FALSE(decode_message<Line>("", kLineFields));
  const std::string bytes = FieldWriter().bytes(3, truncates_to_green).bytes(3, "").number(2, 1).take();
  EXPECT_EQ(decode_message<Line>(bytes, kLineFields).value_or(Line()).dots.size(), 1U);

  const auto needs_age = [](auto& field, auto& dot) {
    field(3, dot.age);
    field.require_field(3);
  };
  EXPECT_FALSE(decode_message<Dot>("", needs_age));
  EXPECT_TRUE(decode_message<Dot>(FieldWriter().number(3, 0).take(), needs_age));
  EXPECT_FALSE(decode_message<Dot>(FieldWriter().bytes(3, "").take(), needs_age));
}

struct StrictDotFields {
  static constexpr FieldRules kRules{.omits_zeros = true, .refuses_other_wire_types = true};
  void operator()(auto& field, auto& dot) const { kDotFields(field, dot); }
};

TEST(FieldList, AListMayOmitZerosAndRefuseOtherWireTypes) {
  EXPECT_EQ(encode_message(Dot{.age = std::chrono::milliseconds(0)}, StrictDotFields()),
            FieldWriter().number(3, 0).take());
  EXPECT_FALSE(decode_message<Dot>(FieldWriter().bytes(3, "").take(), StrictDotFields()));
  EXPECT_TRUE(decode_message<Dot>(FieldWriter().bytes(4, "").take(), StrictDotFields()));
}

}  // namespace
}  // namespace quorate::codec
