#include "zookeeper/api/outbound_flow.h"

#include <string>

#include <gtest/gtest.h>

#include "simulator/fakes/loop.h"

namespace quorate::zookeeper {
namespace {

/// Other clients have used up the share of responses: 48 MB, with an overdraft of 16 MB.
class OutboundFlowTest : public ::testing::Test, public rpc::Output {
 protected:
  static constexpr std::size_t kShareBytes = 48'000'000;
  static constexpr std::size_t kLargeBytes = 1'000'000;

  OutboundFlowTest() { others.set(kShareBytes); }
  void write(std::span<const Buffer> chunks) override {
    for (const Buffer& chunk : chunks) {
      unsent += chunk.size();
    }
  }
  [[nodiscard]] std::size_t unsent_bytes() const override { return unsent; }
  void request_flush() override {}
  [[nodiscard]] rpc::ClientMemory* memory() const override { return &accounts; }
  void on_room(std::uint64_t) { ++resumptions; }

  std::size_t unsent = 0;
  int resumptions = 0;
  fakes::TestLoop loop;
  mutable rpc::ClientMemory accounts{kShareBytes / 3 * 8, loop, loop, [](std::string_view, std::size_t) {}};
  rpc::ClientMemory::Charge others{&accounts, rpc::ClientMemory::Account::responses};
  QueueSlot::Queue slices;
  OutboundFlow flow{*this, slices, Callback<>::to<&OutboundFlowTest::on_room>(this)};
};

TEST_F(OutboundFlowTest, AClientThatDoesNotReadGetsLessWhileMemoryIsShort) {
  flow.add_response({}, Buffer::adopt(std::string(kLargeBytes, 'x')), 0);
  flow.write();
  EXPECT_EQ(flow.unsent_bytes(), unsent);
  EXPECT_FALSE(flow.accepts_responses());
  others.set(0);
  EXPECT_TRUE(flow.accepts_responses());
  unsent = 4U << 20;
  EXPECT_FALSE(flow.accepts_responses());
}

TEST_F(OutboundFlowTest, SmallResponsesDoNotWaitBehindStalledClients) {
  EXPECT_TRUE(flow.admit_response(200'000));
  others.set(2 * kShareBytes);
  EXPECT_TRUE(flow.admit_response(30'000));
  EXPECT_FALSE(flow.admit_response(200'000));
}

TEST_F(OutboundFlowTest, AnOverdueResponseOverdrawsOnce) {
  EXPECT_FALSE(flow.admit_response(kLargeBytes));
  flow.set_overdue(false);
  EXPECT_FALSE(flow.accepts_responses());
  flow.set_overdue(true);
  EXPECT_EQ(resumptions, 1);
  EXPECT_TRUE(flow.accepts_responses());
  EXPECT_TRUE(flow.admit_response(kLargeBytes));
  EXPECT_FALSE(flow.admit_response(kLargeBytes)) << "those that wait in line must not starve";
}

}  // namespace
}  // namespace quorate::zookeeper
