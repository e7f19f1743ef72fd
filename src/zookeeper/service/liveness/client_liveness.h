#pragma once
// Decides when a client has shown that it is alive, also while the server does not read from it.
//
// Invariants:
//   1. Only the client renews its session: by bytes that reach our socket, read or not, or by bytes that it takes
//      from ours. That the server makes it wait proves nothing.
//   2. While our receive window is closed, the client cannot send. That extends its session by at most one timeout.
// Pure. Owned by the client's connection.

#include <chrono>
#include <optional>

#include "base/time.h"
#include "env/socket_activity.h"

namespace quorate::zookeeper {

class ClientLiveness {
 public:
  /// How late a sample may show a sign of life: a client thread takes one each second, and so does the loop.
  static constexpr Duration kSampleDelay = std::chrono::seconds(2);

  explicit ClientLiveness(Instant now) : heard_(now) {}

  void set_timeout(Duration session_timeout) { timeout_ = session_timeout; }
  /// The server has read bytes from the client. Renew the session.
  void on_read(Instant now) { heard_ = now; }
  /// Call it once a second. `socket` may be none while nothing waits in either direction, unless needs_sample().
  /// Returns true if the session must be renewed.
  [[nodiscard]] bool on_sample(std::optional<env::SocketActivity> socket, Instant now);

  [[nodiscard]] Instant heard() const { return heard_; }
  [[nodiscard]] bool needs_sample() const { return has_backlog() || (sample_ && sample_->has_unread); }
  /// True if output was waiting for the client at the last sample.
  [[nodiscard]] bool has_backlog() const { return sample_ && sample_->has_backlog; }
  /// True if the client may have shown a sign of life that no sample shows yet.
  [[nodiscard]] bool awaits_sample(Instant now) const { return now - heard_ < kSampleDelay; }
  /// True if the connection should be closed.
  [[nodiscard]] bool is_dead(Instant now) const;

 private:
  Duration timeout_{};
  Instant heard_;  ///< the last sign of life
  std::optional<env::SocketActivity> sample_;
};

}  // namespace quorate::zookeeper
