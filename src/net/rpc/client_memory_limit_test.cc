#include "net/rpc/client_memory_limit.h"

#include <gtest/gtest.h>

namespace quorate::rpc {
namespace {

struct FakeHolder final : ClientMemory::Holder {
  std::string_view remote() const override { return "client"; }
  std::size_t held_bytes() const override {
    ++counts;
    return held;
  }
  void cut_off() override { held = 0; }

  std::size_t held = 0;
  mutable std::size_t counts = 0;
};

TEST(ClientMemory, AFloodCutsOffTheLargestHoldersWithFewRecounts) {
  ClientMemory memory(100'000, [](std::string_view, std::size_t) {});
  FakeHolder small;
  small.held = 10;
  memory.count(small);
  std::vector<FakeHolder> watchers(2000);
  for (FakeHolder& watcher : watchers) {
    watcher.held = 100;
    memory.count(watcher);
    ASSERT_LE(memory.bytes(), memory.limit_bytes());
  }
  EXPECT_GT(memory.bytes(), 87'000U);
  EXPECT_EQ(small.held, 10U);
  EXPECT_LE(small.counts, 10U);
}

}  // namespace
}  // namespace quorate::rpc
