#include "server/config/flag_values.h"

#include <gtest/gtest.h>

#include "server/config/url.h"

namespace quorate::server {
namespace {

TEST(FlagValues, BooleansOfGoAndYaml) {
  for (const char* text : {"true", "T", "1", "yes", "Y", "ON"}) {
    EXPECT_EQ(parse_bool(text), true) << text;
  }
  for (const char* text : {"False", "f", "0", "No", "n", "off"}) {
    EXPECT_EQ(parse_bool(text), false) << text;
  }
  for (const char* text : {"", "2", "enabled", "true "}) {
    EXPECT_EQ(parse_bool(text), std::nullopt) << text;
  }
}

TEST(FlagValues, WholeNumbers) {
  for (const char* text : {"8000000000", "+8000000000", "08000000000", "8_000_000_000", "8e9", "8E+09", "0.8e10",
                           "8000000000.0", "0x1DCD65000"}) {
    EXPECT_EQ(parse_whole_number(text), 8'000'000'000U) << text;
  }
  EXPECT_EQ(parse_whole_number("010"), 10U);
  EXPECT_EQ(parse_whole_number("18446744073709551615"), UINT64_MAX);
  for (const char* text : {"", "-1", "-0", "1.5", "1.000", "1,000", "1e30", "18446744073709551616", "0x", "_1", "inf",
                           "nan", "1 ", "1k"}) {
    EXPECT_EQ(parse_whole_number(text), std::nullopt) << text;
  }
}

TEST(FlagValues, Sizes) {
  for (const char* text : {"1610612736", "1.610612736e+09", "1.5GiB", "1.5 GiB", "1536Mi", "1610612736B"}) {
    EXPECT_EQ(parse_size(text), 3ULL << 29) << text;
  }
  EXPECT_EQ(parse_size("2GB"), 2'000'000'000U);
  for (const char* text : {"", "GiB", "1.5", "-1GiB", "512m", "1Gb", "99999999TiB"}) {
    EXPECT_EQ(parse_size(text), std::nullopt) << text;
  }
}

TEST(FlagValues, Durations) {
  EXPECT_EQ(parse_duration("7d"), std::chrono::hours(168));
  EXPECT_EQ(parse_duration("1d12h30m"), std::chrono::minutes(2190));
  EXPECT_EQ(parse_duration("1.001s"), std::chrono::milliseconds(1001));
  for (const char* text : {"5us", "5\u00B5s", "5\u03BCs", "+5000ns"}) {
    EXPECT_EQ(parse_duration(text), std::chrono::microseconds(5)) << text;
  }
  for (const char* text : {"", "5", "s", "-5s", "1M", "1h30", "infs", "200000d"}) {
    EXPECT_EQ(parse_duration(text), std::nullopt) << text;
  }
}

TEST(FlagValues, TimesAsDatePrintsThem) {
  constexpr std::int64_t kNoon = 1'799'064'000'000;
  for (const char* text : {"2027-01-04T12:00:00Z", "2027-01-04 13:00:00+01:00", "2027-01-04T06:30:00-0530",
                           "2027-01-04T12:00+00", "2027-01-04 12:00:00 UTC", "2027-01-05 01:00:00 +1300"}) {
    EXPECT_EQ(parse_unix_ms(text), kNoon) << text;
  }
  EXPECT_EQ(parse_unix_ms("2027-01-04T12:00:01.001Z"), kNoon + 1001);
  EXPECT_EQ(parse_unix_ms("2027-01-04T12:00:00,250999999+00:00"), kNoon + 250);
  for (const char* text :
       {"", "2027-01-04", "2027-01-04T12:00:00", "2027-02-30T12:00:00Z", "27-01-04T12:00:00Z", "2027-01-04T24:00:00Z",
        "2027-01-04T12:00:99Z", "2027-01-04 12:00:00 CET", "2027-01-04T12:00:00Zx", "1970-01-01T00:00:00+01:00"}) {
    EXPECT_EQ(parse_unix_ms(text), std::nullopt) << text;
  }
}

TEST(FlagValues, ASchemeHasAnyLetterCase) {
  EXPECT_EQ(parse_url("url", "HTTPS://Host:1").value().text(), "https://Host:1");
}

}  // namespace
}  // namespace quorate::server
