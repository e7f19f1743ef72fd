#include "zookeeper/service/liveness/client_liveness.h"

#include <functional>

#include <gtest/gtest.h>

namespace quorate::zookeeper {
namespace {

/// For how many of 30 samples, one a second, a session of 6 s is renewed, and after how many its connection closes.
std::pair<int, int> fate_of(env::SocketActivity socket, const std::function<void(env::SocketActivity&)>& change = {}) {
  ClientLiveness liveness{Instant()};
  liveness.set_timeout(std::chrono::seconds(6));
  (void)liveness.on_sample(socket, Instant());
  int renewals = 0;
  int second = 1;
  for (; second <= 30; ++second) {
    if (change) {
      change(socket);
    }
    const Instant now = Instant() + std::chrono::seconds(second);
    renewals += liveness.on_sample(socket, now) ? 1 : 0;
    if (liveness.is_dead(now)) {
      break;
    }
  }
  return {renewals, second};
}

constexpr std::pair<int, int> kKeptAlive{30, 31};
constexpr std::pair<int, int> kNotRenewed{0, 8};

TEST(ClientLiveness, WaitingIsNoSignOfLife) {
  EXPECT_EQ(fate_of({.arrived_bytes = 9, .taken_bytes = 9, .has_unread = true, .has_backlog = true}), kNotRenewed);
}

TEST(ClientLiveness, UnreadBytesThatArriveAreOne) {
  const auto ping = [](env::SocketActivity& socket) { socket.arrived_bytes += 12; };
  EXPECT_EQ(fate_of({.has_unread = true}, ping), kKeptAlive);
  EXPECT_EQ(fate_of({}, ping), kNotRenewed) << "these have counted when they were read";
}

TEST(ClientLiveness, TakenBytesAreOneUnlessAnyKernelWouldTakeThem) {
  const auto take = [](env::SocketActivity& socket) { socket.taken_bytes += 40; };
  EXPECT_EQ(fate_of({.has_backlog = true}, take), kKeptAlive);
  EXPECT_EQ(fate_of({.has_unread = true, .is_window_closed = true}, take), kKeptAlive);
  EXPECT_EQ(fate_of({}, take), kNotRenewed);
}

TEST(ClientLiveness, AClosedWindowAddsOneTimeout) {
  EXPECT_EQ(fate_of({.arrived_bytes = 9, .has_unread = true, .is_window_closed = true}), std::pair(5, 14));
}

TEST(ClientLiveness, AClientThatIsReadHasExactlyItsTimeout) {
  using std::chrono::seconds;
  ClientLiveness liveness{Instant()};
  liveness.set_timeout(seconds(6));
  liveness.on_read(Instant() + seconds(1));
  EXPECT_FALSE(liveness.on_sample(std::nullopt, Instant() + seconds(2)));
  EXPECT_TRUE(liveness.awaits_sample(Instant() + seconds(2)));
  EXPECT_FALSE(liveness.awaits_sample(Instant() + seconds(3)));
  EXPECT_FALSE(liveness.is_dead(Instant() + seconds(6)));
  EXPECT_TRUE(liveness.is_dead(Instant() + seconds(7)));
}

}  // namespace
}  // namespace quorate::zookeeper
