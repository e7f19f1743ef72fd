#include "codec/json.h"

#include <gtest/gtest.h>

namespace quorate::json {
namespace {

TEST(Json, UntrustedBytesArePrintableAndBounded) {
  EXPECT_EQ(json::untrusted("/a \"\n\x1b\x7f\xff\\"), R"("/a \"\\x0a\\x1b\\x7f\\xff\\x5c")");
  const std::string longest(1024, 'k');
  EXPECT_EQ(json::untrusted(longest), json::text(longest));
  EXPECT_EQ(json::untrusted(longest + "k"), json::text(longest + "\\...(1025 bytes)"));
}

TEST(Json, EscapesQuotesAndControlCharacters) {
  EXPECT_EQ(text("a\"b\\c\n\t\x1F\xC3\xA9"), "\"a\\\"b\\\\c\\n\\t\\u001f\xC3\xA9\"");
}

TEST(Json, AnObjectKeepsTheOrderOfItsFields) {
  EXPECT_EQ(
      Object().text("z", "").number("n", -1).flag("f", true).add("l", texts({"a", "b"})).add("e", list({})).done(),
      R"({"z":"","n":-1,"f":true,"l":["a","b"],"e":[]})");
}

}  // namespace
}  // namespace quorate::json
