#include "ranges/admin/key_text.h"

#include <algorithm>
#include <functional>

#include <gtest/gtest.h>

namespace quorate::ranges {
namespace {

TEST(KeyText, EveryByteCanBeTypedAsItIsShown) {
  std::string key = "\\x41";
  for (int byte = 0; byte < 256; ++byte) {
    key += static_cast<char>(byte);
  }
  EXPECT_EQ(parse_key_text(key_text(key)), key);
  EXPECT_EQ(key_text("a b\xff"), "a\\x20b\\xff");
  for (const char* text : {"\\", "a\\x", "\\x4", "\\xg0", "\\n00"}) {
    EXPECT_EQ(parse_key_text(text), std::nullopt) << text;
  }
}

TEST(KeyText, EvenKeysAscend) {
  EXPECT_EQ(even_keys("user", 4, Alphabet::digits), (std::vector<std::string>{"user25", "user5", "user75"}));
  EXPECT_EQ(even_keys("", 2, Alphabet::bytes), std::vector<std::string>{"\x80"});
  for (const Alphabet alphabet : {Alphabet::bytes, Alphabet::digits}) {
    const std::vector<std::string> keys = even_keys("p", 99'999, alphabet);
    EXPECT_EQ(keys.size(), 99'998U);
    EXPECT_EQ(std::ranges::adjacent_find(keys, std::greater_equal()), keys.end());
  }
}

}  // namespace
}  // namespace quorate::ranges
