#include "zookeeper/api/frame_writer.h"

#include <string>

#include <gtest/gtest.h>

namespace quorate::zookeeper {
namespace {

TEST(FrameWriter, CopiesSmallBodiesAndSharesLargeOnesInOrder) {
  const Buffer large = Buffer::adopt(std::string(FrameWriter::kCopyBelow, 'l'));
  FrameWriter writer;
  writer.add_response({.xid = 1}, Buffer::copy_of("a"), 2);
  writer.add_response({.xid = 2}, large, 1);
  writer.add_response({.xid = 3}, {}, 0);
  const std::size_t size = writer.size_bytes();
  const std::vector<Buffer> chunks = writer.take();
  ASSERT_EQ(chunks.size(), 3U);
  EXPECT_EQ(chunks[1].data(), large.data());

  std::string bytes;
  for (const Buffer& chunk : chunks) {
    bytes += chunk.view();
  }
  EXPECT_EQ(bytes.size(), size);
  tree::JuteReader in(bytes);
  for (std::int32_t xid = 1; xid <= 3; ++xid) {
    EXPECT_EQ(tree::JuteReader(in.string()).int32(), xid);
  }
  EXPECT_TRUE(in.at_end());
  EXPECT_TRUE(writer.take().empty());
}

TEST(FrameWriter, ManySmallResponsesFormBlocks) {
  FrameWriter writer;
  while (writer.size_bytes() < 3 * FrameWriter::kBlockBytes / 2) {
    writer.add_response({}, {}, 0);
  }
  EXPECT_EQ(writer.take().size(), 2U);
}

}  // namespace
}  // namespace quorate::zookeeper
