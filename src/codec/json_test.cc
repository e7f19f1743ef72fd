#include "codec/json.h"

#include <gtest/gtest.h>

namespace quorate::json {
namespace {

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
