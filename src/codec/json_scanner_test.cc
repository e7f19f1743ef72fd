#include "codec/json_scanner.h"

#include <string>

#include <gtest/gtest.h>

namespace quorate::json {
namespace {

std::string error_of(std::string_view text) {
  const auto value = next_value(text);
  return value.has_value() ? value->error : "none";
}

std::string nested(std::size_t depth) { return std::string(depth, '[') + std::string(depth, ']'); }

TEST(JsonValues, AreSplitFromAText) {
  std::string_view rest = " {\"a\": [1, {\"b\":\"}\\\"\"}]}\n[] -1.5e+3 true\"x\" null ";
  for (const char* expected : {"{\"a\": [1, {\"b\":\"}\\\"\"}]}", "[]", "-1.5e+3", "true", "\"x\"", "null"}) {
    const auto value = next_value(rest);
    ASSERT_TRUE(value.has_value());
    EXPECT_EQ(value->text, expected) << value->error;
  }
  EXPECT_FALSE(next_value(rest).has_value());
}

TEST(JsonValues, AreCheckedStrictly) {
  EXPECT_EQ(error_of(""), "none");
  EXPECT_EQ(error_of("{"), "unexpected EOF");
  EXPECT_EQ(error_of("{\"a\":1"), "unexpected EOF");
  EXPECT_EQ(error_of("\"a"), "unexpected EOF");
  EXPECT_EQ(error_of("{bad"), "invalid character 'b' looking for beginning of object key string");
  EXPECT_EQ(error_of("{'a':1}"), "invalid character '\\'' looking for beginning of object key string");
  EXPECT_EQ(error_of("{\"a\" 1}"), "invalid character '1' after object key");
  EXPECT_EQ(error_of("{\"a\":1 \"b\":2}"), "invalid character '\"' after object key:value pair");
  EXPECT_EQ(error_of("{\"a\":1,}"), "invalid character '}' looking for beginning of object key string");
  EXPECT_EQ(error_of("[1,]"), "invalid character ']' looking for beginning of value");
  EXPECT_EQ(error_of("[1 2]"), "invalid character '2' after array element");
  EXPECT_EQ(error_of("[1}"), "invalid character '}' after array element");
  EXPECT_EQ(error_of("tru}"), "invalid character '}' in literal true (expecting 'e')");
  EXPECT_EQ(error_of("-x"), "invalid character 'x' in numeric literal");
  EXPECT_EQ(error_of("1.x"), "invalid character 'x' after decimal point in numeric literal");
  EXPECT_EQ(error_of("\"\\x\""), "invalid character 'x' in string escape code");
  EXPECT_EQ(error_of("\"\\u12g4\""), "invalid character 'g' in \\u hexadecimal character escape");
  EXPECT_EQ(error_of("\"a\nb\""), "invalid character '\\x0a' in string literal");
  EXPECT_EQ(error_of("\xFF"), "invalid character '\\xff' looking for beginning of value");
}

TEST(JsonValues, AreBoundedInDepthAndParts) {
  EXPECT_EQ(error_of(nested(kMaxDepth)), "");
  EXPECT_EQ(error_of(nested(kMaxDepth + 1)), "exceeded max depth");
  EXPECT_EQ(error_of(std::string(3'000'000, '[')), "exceeded max depth");
  std::string many = "[1";
  for (std::size_t i = 2; i < kMaxParts; ++i) {
    many += ",1";
  }
  EXPECT_EQ(error_of(many + "]"), "");
  EXPECT_EQ(error_of(many + ",1]"), "quorate: the request has more than 20000 JSON values");
}

}  // namespace
}  // namespace quorate::json
