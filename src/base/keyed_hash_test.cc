#include "base/keyed_hash.h"

#include <gtest/gtest.h>

namespace quorate {
namespace {

TEST(keyed_hash, is_siphash) {
  // The expected values are CPython's hash() of the same bytes with PYTHONHASHSEED=0, which selects this key.
  const KeyedHash hash{{0, 0}};
  EXPECT_EQ(hash("a"), 0x407448D2B89B1813U);
  EXPECT_EQ(hash("1234567"), 0xA33D651594FDAE81U);
  EXPECT_EQ(hash("12345678"), 0x3489982430560A87U);
  EXPECT_EQ(hash("0123456789abcdef0"), 0xF738BB4F30801228U);
}

TEST(keyed_hash, differs_with_each_half_of_the_key) {
  EXPECT_NE((KeyedHash{{1, 0}}("a")), (KeyedHash{{0, 0}}("a")));
  EXPECT_NE((KeyedHash{{0, 1}}("a")), (KeyedHash{{0, 0}}("a")));
}

}  // namespace
}  // namespace quorate
