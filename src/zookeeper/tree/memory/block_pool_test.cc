// Allocates and frees random blocks. Each block must keep its contents, and freed memory must be reused.
#include "zookeeper/tree/memory/block_pool.h"

#include <algorithm>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "base/bytes.h"

namespace quorate::zookeeper::tree {
namespace {

struct Block {
  BlockPool::Handle handle;
  std::string bytes;
};

TEST(BlockPool, BlocksKeepTheirBytesAndPagesAreFreed) {
  std::mt19937 random(7);
  BlockPool pool;
  std::vector<Block> blocks;
  const auto remove = [&](std::size_t i) {
    const Block& block = blocks[i];
    ASSERT_EQ(ByteView(pool.at(block.handle), block.bytes.size()), block.bytes);
    pool.deallocate(block.handle);
    std::swap(blocks[i], blocks.back());
    blocks.pop_back();
  };
  for (int round = 0; round < 60'000; ++round) {
    // The pool grows, shrinks, and grows again.
    if (!blocks.empty() && random() % 8 < (round / 20'000 == 1 ? 6U : 2U)) {
      ASSERT_NO_FATAL_FAILURE(remove(random() % blocks.size()));
      continue;
    }
    const std::size_t size = 1 + random() % (random() % 50 == 0 ? 5000 : 300);
    const BlockPool::Handle handle = pool.take(size);
    blocks.push_back({handle, std::string(size, static_cast<char>(random()))});
    std::ranges::copy(blocks.back().bytes, pool.at(handle));
  }
  EXPECT_GT(blocks.size(), 1000U);
  while (!blocks.empty()) {
    ASSERT_NO_FATAL_FAILURE(remove(random() % blocks.size()));
  }
  EXPECT_EQ(pool.pages(), 0U);
}

TEST(BlockPool, SmallBlocksTakeHardlyMoreThanTheirBytes) {
  BlockPool pool;
  constexpr std::size_t kBlocks = 100'000;
  constexpr std::size_t kBytes = 123;
  for (std::size_t i = 0; i < kBlocks; ++i) {
    static_cast<void>(pool.take(kBytes));
  }
  EXPECT_LT(pool.pages() * (32U << 10), kBlocks * (kBytes + 2));
}

}  // namespace
}  // namespace quorate::zookeeper::tree
