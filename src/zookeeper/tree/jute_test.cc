// ZooKeeper's encoding: input from real clients, and malicious input.

#include "zookeeper/tree/jute.h"

#include <string>

#include <gtest/gtest.h>

namespace quorate::zookeeper::tree {
namespace {

using namespace std::string_literals;

TEST(Jute, WritesBigEndianFieldsWithoutTags) {
  JuteWriter out;
  out.int32(-2);
  out.int64(0x0102030405060708);
  out.boolean(true);
  out.string("/a");
  out.buffer(std::nullopt);
  out.buffer("");
  EXPECT_EQ(out.view(),
            "\xff\xff\xff\xfe\x01\x02\x03\x04\x05\x06\x07\x08\x01\x00\x00\x00\x02/a\xff\xff\xff\xff\x00\x00\x00\x00"s);
}

TEST(Jute, ReadsWhatItWrote) {
  JuteWriter out;
  out.int32(0);
  out.int32(-12345);
  out.int64(-7);
  out.buffer(std::nullopt);
  out.buffer("");
  out.buffer("x\0y"s);
  out.count(2);
  out.string("a");
  out.string("b");
  out.patch_int32(0, 77);
  JuteReader in(out.view());
  EXPECT_EQ(in.int32(), 77);
  EXPECT_EQ(in.int32(), -12345);
  EXPECT_EQ(in.int64(), -7);
  EXPECT_EQ(in.buffer(), std::nullopt);
  EXPECT_EQ(in.buffer(), ByteView(""));
  EXPECT_EQ(in.buffer(), ByteView("x\0y", 3));
  EXPECT_EQ(in.count(4), 2U);
  EXPECT_EQ(in.string(), "a");
  EXPECT_EQ(in.string(), "b");
  EXPECT_TRUE(in.ok() && in.at_end());
}

TEST(Jute, AnyTruncatedFieldFailsAndEverythingAfterItIsEmpty) {
  JuteWriter out;
  out.int64(1);
  out.string("/path");
  for (std::size_t size = 0; size < out.size(); ++size) {
    JuteReader in(out.view().substr(0, size));
    (void)in.int64();
    (void)in.string();
    EXPECT_FALSE(in.ok()) << size;
    EXPECT_EQ(in.int32(), 0);
    EXPECT_EQ(in.string(), "");
  }
}

TEST(Jute, RefusesLengthsThatTheBytesCannotHold) {
  for (const std::int32_t length : {-2, 3, 0x7fffffff, static_cast<std::int32_t>(0x80000000)}) {
    JuteWriter out;
    out.int32(length);
    out.encoded("ab");
    JuteReader buffer(out.view());
    (void)buffer.buffer();
    EXPECT_FALSE(buffer.ok()) << length;
    JuteReader vector(out.view());
    EXPECT_EQ(vector.count(1), 0U);
    EXPECT_FALSE(vector.ok()) << length;
  }
}

}  // namespace
}  // namespace quorate::zookeeper::tree
