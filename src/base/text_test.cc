#include "base/text.h"

#include <gtest/gtest.h>

namespace quorate {
namespace {

using Parts = std::vector<std::string_view>;

TEST(Text, SplitKeepsEmptyPartsExceptTheLast) {
  EXPECT_EQ(split(",a,, b,", ','), (Parts{"", "a", "", " b"}));
  EXPECT_EQ(split("", ','), Parts{});
}

TEST(Text, ItemsHaveNoSpacesAroundThemAndAreNotEmpty) {
  EXPECT_EQ(split_items(", a b\t, ,c"), (Parts{"a b", "c"}));
  EXPECT_EQ(trim(" \t"), "");
}

TEST(Text, JoinSeparatesEmptyItemsToo) {
  EXPECT_EQ(join(Parts{"", "a", ""}, ", "), ", a, ");
  EXPECT_EQ(join(std::vector<std::uint64_t>{0, 255}, "-", hex), "0-ff");
}

TEST(Text, OnlyAsciiLettersHaveACase) {
  EXPECT_EQ(lower_case("AZ@[\xC4"), "az@[\xC4");
  EXPECT_TRUE(equals_ignore_case("GZip", "gzIP"));
  EXPECT_FALSE(equals_ignore_case("gzip", "gzip2"));
}

TEST(Text, ANumberIsTheWholeTextAndFitsItsType) {
  EXPECT_EQ(parse_number<std::uint16_t>("65535"), 65535);
  for (const char* text : {"", "65536", "-1", "+1", "1 ", " 1"}) {
    EXPECT_EQ(parse_number<std::uint16_t>(text), std::nullopt) << text;
  }
}

TEST(Text, BytesBecomeHexadecimalAndBack) {
  EXPECT_EQ(bytes_to_hex("\x01\xFE"), "01fe");
  EXPECT_EQ(bytes_from_hex("01Fe4x41"), "\x01\xFE");
}

}  // namespace
}  // namespace quorate
