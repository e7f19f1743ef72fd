#include "group/headroom_meter.h"

#include <gtest/gtest.h>

#include "group/fakes_for_test.h"
#include "group/transfer_pacer.h"

namespace quorate::group {
namespace {

using namespace std::chrono_literals;

struct MeteredMachine final : env::Clock, env::Loop {
  [[nodiscard]] Instant now() const override { return Instant(passed); }
  [[nodiscard]] WallTime wall() const override { return WallTime{passed / 1ms}; }
  env::TimerId arm(Instant, Callback<>) override { return 1; }
  void cancel(env::TimerId) override {}
  void defer(Callback<>) override {}
  [[nodiscard]] std::optional<env::CpuTimes> cpu_times() const override {
    ++readings;
    return times;
  }

  Duration passed{};
  env::CpuTimes times{.cores = 8};
  mutable int readings = 0;
};

class HeadroomMeterTest : public testing::Test {
 protected:
  /// Each member but the last is in cores.
  struct Load {
    double idle = 0;
    double process = 0;
    double loop = 0;
    int requests = 1000;
  };

  const env::Headroom& run(int seconds, Load load) {
    const auto time_of = [](double cores) { return std::chrono::duration_cast<Duration>(cores * 1s); };
    for (; seconds > 0; --seconds) {
      for (int i = 0; i < load.requests; ++i) {
        meter_.note_request();
      }
      machine_.passed += 1s;
      machine_.times.idle += time_of(load.idle);
      machine_.times.process += time_of(load.process);
      machine_.times.loop += time_of(load.loop);
      meter_.tick({.rank = 1, .members = 3});
    }
    return meter_.headroom();
  }
  /// In MiB per second.
  double transfer_rate(bool has_redundancy) {
    constexpr std::size_t kSliceBytes = 64U << 10;
    TransferPacer pacer(machine_, meter_, {}, 0);
    const Instant first = pacer.on_slice_sent(kSliceBytes, has_redundancy);
    return 1.0s / (pacer.on_slice_sent(kSliceBytes, has_redundancy) - first) / 16;
  }

  MeteredMachine machine_;
  Events events_;
  FakeRecords records_{events_};
  HeadroomMeter meter_{machine_, machine_, records_};
};

TEST_F(HeadroomMeterTest, OtherProcessesOfTheMachineCount) {
  const env::Headroom& headroom = run(20, {.idle = 0.5, .process = 1, .loop = 0.75});
  EXPECT_NEAR(headroom.idle_cores, 0.5, 0.01);
  EXPECT_NEAR(headroom.idle_loop, 0.25, 0.01);
}

TEST_F(HeadroomMeterTest, ACpuLimitCountsOnAnIdleMachine) {
  machine_.times.cores = 0.5;
  const env::Headroom& headroom = run(20, {.idle = 7, .process = 0.4});
  EXPECT_NEAR(headroom.idle_cores, 0.1, 0.01);
  EXPECT_EQ(headroom.cores, 0.5);
}

TEST_F(HeadroomMeterTest, ItFallsAtOnceAndRisesGradually) {
  run(20, {.idle = 4});
  EXPECT_EQ(run(1, {.idle = 0}).idle_cores, 0);
  EXPECT_EQ(run(1, {.idle = 4}).idle_cores, 2);
}

TEST_F(HeadroomMeterTest, ANodeWithoutClientsReadsNoCpuTimes) {
  EXPECT_FALSE(run(5, {.requests = 10}).has_clients);
  EXPECT_EQ(machine_.readings, 0);
  EXPECT_TRUE(run(1, {}).has_clients);
  EXPECT_FALSE(run(1, {.requests = 0}).has_clients);
}

TEST_F(HeadroomMeterTest, TheTimeSlotFollowsTheWallClock) {
  EXPECT_FALSE(run(4, {}).has_time_slot);
  EXPECT_TRUE(run(5, {}).has_time_slot);
  EXPECT_FALSE(run(5, {}).has_time_slot);
}

TEST_F(HeadroomMeterTest, ATransferGetsTheRateOfItsShare) {
  run(20, {.idle = 0});
  EXPECT_NEAR(transfer_rate(/*has_redundancy=*/true), 32, 1);
  EXPECT_NEAR(transfer_rate(/*has_redundancy=*/false), 128, 1);
  run(20, {.idle = 1});
  EXPECT_NEAR(transfer_rate(/*has_redundancy=*/true), 256, 1);
}

}  // namespace
}  // namespace quorate::group
