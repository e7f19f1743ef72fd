#include "env/posix/watchdog.h"

#include <atomic>
#include <thread>

#include <gtest/gtest.h>

#include "env/posix/loop.h"

namespace quorate::posix {
namespace {

using namespace std::chrono_literals;

class WatchdogTest : public testing::Test, private env::Stream {
 protected:
  void keep_alive(Duration limit) { registration = loop->watchdog().add(*this, {Buffer::copy_of("k"), 1ms, limit}); }
  void iterate(std::function<void()> work) {
    loop->post(std::move(work));
    loop->run_once(0ms);
  }
  /// Burns CPU for `time`, or until the given number of frames was sent.
  void compute(Duration time, int enough = INT32_MAX) {
    for (const Instant end = loop->now() + time; loop->now() < end && frames < enough;) {
    }
  }

  std::atomic<int> frames = 0;
  std::unique_ptr<EventLoop> loop = EventLoop::make().value();
  Watchdog::Registration registration;

 private:
  void send(std::span<const Buffer>) override {}
  void send_now(const Buffer&) override { ++frames; }
  [[nodiscard]] std::size_t unsent_bytes() const override { return 0; }
};

TEST_F(WatchdogTest, SendsOnlyDuringAnIterationAndWhileItIsRegistered) {
  keep_alive(1h);
  compute(30ms);
  EXPECT_EQ(frames, 0);
  iterate([&] { compute(20s, 3); });
  EXPECT_GE(frames, 3);
  registration.reset();
  frames = 0;
  iterate([&] { compute(30ms); });
  EXPECT_EQ(frames, 0);
}

TEST_F(WatchdogTest, ALoopThatWaitsStaysSilent) {
  keep_alive(1h);
  iterate([] { std::this_thread::sleep_for(300ms); });
  EXPECT_LT(frames, 50) << "the thread runs only before and after it sleeps";
}

TEST_F(WatchdogTest, ALoopThatIsStuckFallsSilent) {
  keep_alive(5ms);
  iterate([&] { compute(100ms); });
  EXPECT_LE(frames, 6);
}

}  // namespace
}  // namespace quorate::posix
