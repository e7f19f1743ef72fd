#include "simulator/world/network.h"

#include <memory>
#include <string>

#include <gtest/gtest.h>

namespace quorate::sim {
namespace {

using namespace std::chrono_literals;

struct RecordingEnd final : env::StreamEvents, env::AcceptEvents {
  void on_opened() override { is_open = true; }
  void on_bytes(Buffer bytes) override { received += bytes.view(); }
  void on_drained() override { ++drains; }
  void on_closed(env::CloseReason /*reason*/, std::string_view /*detail*/) override { is_closed = true; }
  env::StreamEvents& on_accepted(std::unique_ptr<env::Stream> accepted, std::string_view /*remote*/) override {
    stream = std::move(accepted);
    return *this;
  }

  std::unique_ptr<env::Stream> stream;
  std::string received;
  int drains = 0;
  bool is_open = false;
  bool is_closed = false;
};

class SimulatedNetworkTest : public testing::Test {
 protected:
  SimulatedNetworkTest() {
    EXPECT_TRUE(second_->listen(Network::address_of(2), receiver_));
    connect();
    run_for(10ms);
  }

  void connect() {
    sender_.is_open = false;
    sender_.stream = first_->connect(Network::address_of(2), sender_);
  }
  void send(const std::string& bytes) {
    const Buffer chunk = Buffer::copy_of(bytes);
    sender_.stream->send({&chunk, 1});
  }
  void run_for(Duration time) {
    const Instant end = queue_.now() + time;
    while (!queue_.empty() && queue_.next_at() <= end) {
      queue_.pop().action();
    }
    queue_.advance_to(end);
  }

  EventQueue queue_;
  Network network_{queue_, Random(1), 200ms};
  std::unique_ptr<env::Transport> first_ = network_.transport({1, 1});
  std::unique_ptr<env::Transport> second_ = network_.transport({2, 1});
  RecordingEnd sender_;
  RecordingEnd receiver_;
};

TEST_F(SimulatedNetworkTest, ALargeChunkArrivesInPiecesAtTheRateOfThePath) {
  network_.shape(1, 2, {.bytes_per_second = 100'000, .router_queue = 100ms, .kernel_bytes = 20'000});
  const std::string large(100'000, 'x');
  send(large);
  send("small");
  EXPECT_NEAR(static_cast<double>(sender_.stream->unsent_bytes()), 70'000, 3000);
  run_for(500ms);
  EXPECT_NEAR(static_cast<double>(receiver_.received.size()), 50'000, 3000);
  EXPECT_EQ(sender_.drains, 0);
  run_for(510ms);
  EXPECT_EQ(receiver_.received, large + "small");
  EXPECT_EQ(sender_.drains, 1);
  EXPECT_EQ(network_.segment_bytes_to(2), 100'005U);
}

TEST_F(SimulatedNetworkTest, AfterADropoutTheBytesWaitForTheNextRetransmission) {
  network_.drop_out(1, 2, 1500ms);
  send("one");
  run_for(2900ms);  // retransmissions after 0.2, 0.6, 1.4 and 3 s
  send("two");
  run_for(50ms);
  EXPECT_EQ(receiver_.received, "");
  run_for(100ms);
  EXPECT_EQ(receiver_.received, "onetwo");
}

TEST_F(SimulatedNetworkTest, ANewConnectionWaitsDuringADropout) {
  network_.drop_out(1, 2, 500ms);
  connect();
  run_for(900ms);
  EXPECT_FALSE(sender_.is_open);
  run_for(200ms);
  EXPECT_TRUE(sender_.is_open);
}

TEST_F(SimulatedNetworkTest, WithAWrongMtuAStreamStallsAtItsFirstLargeChunk) {
  network_.shape(1, 2, {.has_wrong_mtu = true});
  send("before");
  send(std::string(2000, 'x'));
  send("after");
  run_for(60s);
  EXPECT_EQ(receiver_.received, "before");
  connect();
  run_for(10ms);
  send(" and new");
  run_for(10ms);
  EXPECT_EQ(receiver_.received, "before and new");
}

TEST_F(SimulatedNetworkTest, AClosedStreamStillDeliversWhatTheKernelHas) {
  network_.shape(1, 2, {.bytes_per_second = 100'000, .kernel_bytes = 20'000});
  send(std::string(100'000, 'x'));
  sender_.stream.reset();
  run_for(100ms);
  EXPECT_FALSE(receiver_.is_closed);
  run_for(1s);
  EXPECT_NEAR(static_cast<double>(receiver_.received.size()), 20'000, 3000);
  EXPECT_TRUE(receiver_.is_closed);
}

}  // namespace
}  // namespace quorate::sim
