#pragma once
// Limits the rate of client actions that are not requests: resets, control frames and pings.
//
// The limits depend on what the server sent, because well-behaved clients react to it:
//   - Clients respond to our frames with PING and SETTINGS, to measure the bandwidth. So each frame of a response
//     allows one control frame.
//   - Clients cancel calls that we did not complete in time. Cancelling a call that has waited for kFreeCancelAfter is
//     always allowed, because the limit on concurrent calls bounds that rate. Each completed call allows one reset.
//   - After the process or its loop was suspended, all calls that clients cancelled meanwhile arrive at once.
//
// Invariant: every check takes constant time. A client over the limit gets ENHANCE_YOUR_CALM, and its connection is
// closed. Resets count if the client sends them or provokes them by bad frames (CVE-2023-44487, CVE-2025-8671). Pings
// follow gRPC's keepalive policy: a ping within the minimum interval, which is longer without active calls, is a
// strike, and three strikes end the connection.

#include "base/time.h"
#include "net/rpc/server.h"
#include "net/rpc/token_bucket.h"

namespace quorate::rpc {

class FrameRateLimits {
 public:
  explicit FrameRateLimits(const ServerLimits& limits)
      : resets_(limits.reset_burst, limits.resets_per_second),
        control_frames_(limits.control_frames_per_second, limits.control_frames_per_second),
        keepalive_min_time_(limits.keepalive_min_time),
        idle_keepalive_min_time_(limits.idle_keepalive_min_time) {}

  /// True if the client may reset one more call. `waited`: how long that call has been waiting for its response.
  [[nodiscard]] bool allows_reset(Instant now, Duration waited) {
    return waited >= kFreeCancelAfter || resets_.take(now);
  }
  [[nodiscard]] bool allows_control_frame(Instant now) { return control_frames_.take(now); }

  /// Call it when the server has sent a response frame. The next ping then does not count as abuse, because gRPC
  /// clients ping after receiving data, to estimate the bandwidth.
  void on_response_sent() {
    is_ping_excused_ = true;
    control_frames_.earn();
  }
  void on_call_completed() { resets_.earn(); }

  /// Called after the server has not read its sockets for the duration `away`. Allows more stream resets, because
  /// clients whose timeout is kFreeCancelAfter may have cancelled all their calls several times meanwhile.
  void on_stall(Duration away) { resets_.allow(kCallsAtATime * static_cast<double>(away / kFreeCancelAfter)); }

  [[nodiscard]] bool allows_ping(Instant now, bool has_calls) {
    if (is_ping_excused_) {
      is_ping_excused_ = false;
      strikes_ = 0;
    } else if (has_pinged_ && now - last_ping_ < (has_calls ? keepalive_min_time_ : idle_keepalive_min_time_)) {
      ++strikes_;
    }
    has_pinged_ = true;
    last_ping_ = now;
    return strikes_ <= kMaxStrikes;
  }

 private:
  static constexpr Duration kFreeCancelAfter = std::chrono::milliseconds(100);
  /// The assumed number of concurrent calls of a busy client. Used by on_stall().
  static constexpr double kCallsAtATime = 256;
  static constexpr int kMaxStrikes = 2;

  TokenBucket resets_;
  TokenBucket control_frames_;
  Duration keepalive_min_time_;
  Duration idle_keepalive_min_time_;
  bool is_ping_excused_ = false;
  bool has_pinged_ = false;
  Instant last_ping_;
  int strikes_ = 0;
};

}  // namespace quorate::rpc
