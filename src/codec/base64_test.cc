#include "codec/base64.h"

#include <gtest/gtest.h>

namespace quorate::codec {
namespace {

TEST(Base64, ReadsTheExamplesOfTheStandard) {
  EXPECT_EQ(from_base64(""), "");
  EXPECT_EQ(from_base64("Zg=="), "f");
  EXPECT_EQ(from_base64("Zm8="), "fo");
  EXPECT_EQ(from_base64("Zm9vYmE"), "fooba") << "without padding";
  EXPECT_EQ(from_base64("Zm9vYmFy"), "foobar");
  EXPECT_EQ(from_base64("+/+/"), "\xFB\xFF\xBF");
  EXPECT_EQ(from_base64("-_-_", Base64::url), "\xFB\xFF\xBF");
}

TEST(Base64, WritesTheExamplesOfTheStandard) {
  EXPECT_EQ(to_base64(""), "");
  EXPECT_EQ(to_base64("f"), "Zg==");
  EXPECT_EQ(to_base64("fo"), "Zm8=");
  EXPECT_EQ(to_base64("foobar"), "Zm9vYmFy");
  EXPECT_EQ(to_base64("\xFB\xFF\xBF"), "+/+/");
  EXPECT_EQ(to_base64("\xFB\xFF", Base64::url), "-_8");
}

TEST(Base64, RefusesOtherCharacters) {
  EXPECT_EQ(from_base64("Zm9v YmFy"), std::nullopt);
  EXPECT_EQ(from_base64("-_-_"), std::nullopt);
  EXPECT_EQ(from_base64("Zg==", Base64::url), std::nullopt);
}

}  // namespace
}  // namespace quorate::codec
