#include "codec/json_value.h"

#include <gtest/gtest.h>

#include "codec/json.h"

namespace quorate::json {
namespace {

Value parsed(std::string_view document) { return parse(document).value_or(Value()); }

TEST(JsonValue, FindsMembersAndElements) {
  const Value root = parsed(R"( { "a" : [ 1 , {"b":"x,]"}, [ ] ] , "c":true, "c" : false, "d": -1.5e3 } )");
  const std::vector<Value> list = root["a"].elements();
  ASSERT_EQ(list.size(), 3U);
  EXPECT_EQ(list[0].text(), "1");
  EXPECT_EQ(list[1]["b"].string(), "x,]");
  EXPECT_TRUE(list[2].elements().empty());
  EXPECT_EQ(root["c"].boolean(), false) << "the last occurrence wins";
  EXPECT_EQ(root["d"].text(), "-1.5e3");
  EXPECT_EQ(root.members().size(), 4U);
}

TEST(JsonValue, AnotherTypeReadsAsMissing) {
  const Value root = parsed(R"({"a":1,"b":["x","y"]})");
  EXPECT_TRUE(root["z"]["z"].is_missing());
  EXPECT_TRUE(root["b"]["x"].is_missing());
  EXPECT_EQ(root["a"].string(), std::nullopt);
  EXPECT_EQ(root["a"].boolean(), std::nullopt);
  EXPECT_TRUE(root.elements().empty());
}

TEST(JsonValue, DecodesEscapes) {
  EXPECT_EQ(parsed(R"("\"\\\/\b\f\n\r\t\\u0041")").string(), "\"\\/\b\f\n\r\t\\u0041");
  EXPECT_EQ(parsed(R"("\u0041\u00e9\u20AC\ud83d\ude00")").string(), "A\u00e9\u20ac\U0001F600");
  EXPECT_EQ(parsed(R"("\ud83d\u0041\ude00\ud83d")").string(), "\uFFFDA\uFFFD\uFFFD");
}

TEST(JsonValue, ReadsEveryByteThatIsWritten) {
  std::string bytes;
  for (int byte = 0; byte < 256; ++byte) {
    bytes += static_cast<char>(byte);
  }
  const std::string document = text(bytes);
  EXPECT_EQ(parsed(document).string(), bytes);
}

TEST(JsonValue, RefusesAnythingButOneValue) {
  for (const std::string_view document : {"", " ", "{", "{a:1}", "[1,]", "1 2", "{}x", "'a'"}) {
    EXPECT_FALSE(parse(document).has_value()) << document;
  }
}

}  // namespace
}  // namespace quorate::json
