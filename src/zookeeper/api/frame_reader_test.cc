#include "zookeeper/api/frame_reader.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "zookeeper/tree/jute.h"

namespace quorate::zookeeper {
namespace {

class FrameReaderTest : public ::testing::Test {
 protected:
  static constexpr std::size_t kLimit = 10'000;

  static std::string length_field(std::int32_t length) {
    tree::JuteWriter out;
    out.int32(length);
    return out.take();
  }
  static std::string with_length(const std::string& content) {
    return length_field(static_cast<std::int32_t>(content.size())) + content;
  }
  void add(std::string_view bytes) { reader.add(Buffer::copy_of(bytes)); }

  FrameReader reader;
};

TEST_F(FrameReaderTest, ReadsTheSameFramesWhereverTheStreamIsCut) {
  const std::vector<std::string> frames = {"first", "", "x", "", std::string(40, 'y'), "last"};
  std::string stream;
  for (const std::string& frame : frames) {
    stream += with_length(frame);
  }
  for (const bool reads_each_chunk : {true, false}) {
    for (std::size_t size = 1; size <= stream.size(); ++size) {
      std::vector<std::string> read;
      for (std::size_t at = 0; at < stream.size(); at += size) {
        add(stream.substr(at, size));
        add("");
        while (reads_each_chunk || at + size >= stream.size()) {
          const std::size_t announced = reader.next_length();
          const std::optional<Buffer> frame = reader.next(kLimit);
          if (!frame) {
            break;
          }
          EXPECT_EQ(frame->size(), announced);
          read.emplace_back(frame->view());
        }
      }
      EXPECT_EQ(read, frames) << size;
      EXPECT_EQ(reader.held_bytes(), 0U);
    }
  }
}

TEST_F(FrameReaderTest, KnowsTheLengthOfAFrameBeforeItsBytesArrive) {
  const std::string frame = with_length("content");
  add(frame.substr(0, 3));
  EXPECT_FALSE(reader.next(kLimit));
  EXPECT_EQ(reader.next_length(), 0U);
  EXPECT_FALSE(reader.incomplete_length());
  add(frame.substr(3, 1));
  EXPECT_EQ(reader.next_length(), 7U);
  EXPECT_FALSE(reader.next(kLimit));
  EXPECT_EQ(reader.incomplete_length(), 7);
  EXPECT_EQ(reader.held_bytes(), 4U);
  add(frame.substr(4));
  EXPECT_FALSE(reader.incomplete_length()) << "the rest has arrived";
}

TEST_F(FrameReaderTest, RefusesABadLengthForGood) {
  add(with_length(std::string(kLimit, 'x')));
  EXPECT_TRUE(reader.next(kLimit));
  for (const std::int32_t length : {static_cast<std::int32_t>(kLimit + 1), -1, INT32_MIN}) {
    reader = {};
    add(length_field(length));
    EXPECT_FALSE(reader.next(length < 0 ? SIZE_MAX : kLimit));
    EXPECT_EQ(reader.refused_length(), length);
    add(std::string(2 * kLimit, '\0'));
    EXPECT_FALSE(reader.next(2 * kLimit));
  }
}

TEST_F(FrameReaderTest, PeeksAcrossChunksWithoutConsuming) {
  add(with_length("first") + "st");
  EXPECT_TRUE(reader.next(kLimit));
  add("mk12");
  add("34");
  EXPECT_EQ(reader.peek(7), "stmk123");
  EXPECT_FALSE(reader.next(kLimit));
  EXPECT_EQ(reader.peek(100), "stmk1234");
  EXPECT_EQ(reader.held_bytes(), 8U);
}

TEST_F(FrameReaderTest, OnlyALargeFrameKeepsItsBlockAlive) {
  for (const std::size_t size : {4095U, 4096U}) {
    const Buffer block = Buffer::copy_of(with_length(std::string(size, 'x')));
    reader.add(block);
    EXPECT_EQ(reader.next(kLimit)->data() == block.data() + 4, size == 4096);
  }
}

}  // namespace
}  // namespace quorate::zookeeper
