#include "base/text.h"

#include <gtest/gtest.h>

#include "base/size_text.h"
#include "base/utc_text.h"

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

TEST(Text, FormatsSizes) {
  EXPECT_EQ(size_text(0), "0 B");
  EXPECT_EQ(size_text(1023), "1023 B");
  EXPECT_EQ(size_text(1024), "1.0 KiB");
  EXPECT_EQ(size_text(3U << 19), "1.5 MiB");
  EXPECT_EQ(size_text(2ULL << 30), "2.0 GiB");
  EXPECT_EQ(size_text(UINT64_MAX), "16777216.0 TiB");
}

TEST(Text, FormatsTimes) {
  using std::chrono::microseconds;
  EXPECT_EQ(utc_text(1'770'841'080'999), "2026-02-11T20:18:00Z");
  EXPECT_EQ(precise_utc_text(1'770'841'080'050), "2026-02-11T20:18:00.050Z");
  EXPECT_EQ(utc_text(std::chrono::sys_time<microseconds>(microseconds(61'000'007))), "1970-01-01T00:01:01.000007Z");
}

}  // namespace
}  // namespace quorate
