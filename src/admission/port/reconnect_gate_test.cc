#include "admission/port/reconnect_gate.h"

#include <gtest/gtest.h>

namespace quorate::admission {
namespace {

TEST(ReconnectGate, FailsOneAttemptOfTheHostForEachConnection) {
  ReconnectGate gate;
  const Instant now;
  gate.on_sent_away("[::1]:1000", now);
  gate.on_sent_away("[::1]:1001", now);
  gate.expire(now);
  EXPECT_FALSE(gate.must_fail("[::2]:1002", now));
  EXPECT_TRUE(gate.must_fail("[::1]:1003", now));
  EXPECT_TRUE(gate.must_fail("[::1]:1004", now));
  EXPECT_FALSE(gate.must_fail("[::1]:1005", now));
  gate.on_sent_away("[::1]:1005", now);
  gate.on_sent_away("[::1]:1006", now);
  const Instant late = now + ReconnectGate::kMemory;
  gate.expire(late);
  EXPECT_TRUE(gate.must_fail("[::1]:1007", late));
  EXPECT_FALSE(gate.must_fail("[::1]:1008", late)) << "late clients share one attempt";
}

}  // namespace
}  // namespace quorate::admission
