#pragma once
// How many bytes a link may have in flight: as many as its peer has acknowledged recently, and a little more
// (docs/internals/design/network.md). "Recently" is the horizon, which is somewhat longer than a round trip without
// this node's own queue. So the window grows exponentially until the path is full, and then the last byte in flight
// arrives within about one horizon. That bounds the wait of an urgent message, whether the queue is in a kernel, a
// proxy or a relay.
//
// Invariants:
// 1. The window is positive, and at most `max_bytes`.
// 2. The horizon is at most the silence limit.
// A pure value, owned by a SendQueue.

#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/fifo.h"
#include "base/time.h"

namespace quorate::peer {

class SendWindow {
 public:
  /// The window of a short link that has been idle. It is about TCP's initial window.
  static constexpr std::size_t kInitialBytes = 16U << 10;
  /// With no more than this in flight, a round trip counts as that of the idle path.
  static constexpr std::size_t kIdleBytes = 4U << 10;

  struct Config {
    std::size_t max_bytes = 0;
    Duration heartbeat_interval{};
    Duration silence_limit{};
  };

  explicit SendWindow(const Config& config) : config_(config) {}

  /// Forgets all measurements, because a new connection may take another path.
  void restart(Instant now);
  void on_acknowledged(Instant now, std::uint64_t bytes, bool is_peer_saturated);
  /// Records that a heartbeat leaves behind `in_flight` bytes.
  void on_heartbeat_sent(Instant now, std::uint64_t in_flight);
  /// Records the round trip of the heartbeat that left at `sent_at`. `responded_at` is in nanoseconds of the peer's
  /// clock, which may have any offset.
  void on_round_trip(Instant now, Instant sent_at, Duration time, std::uint64_t responded_at);

  /// True if the heartbeats since `sent_at` have left on an idle path.
  [[nodiscard]] bool was_idle_since(Instant sent_at) const { return sent_at > loaded_at_; }
  /// The window in bytes.
  [[nodiscard]] std::size_t at(Instant now);

 private:
  struct Acknowledgement {
    Instant at;
    std::uint64_t bytes = 0;
  };

  /// Without this node's own queue.
  [[nodiscard]] Duration round_trip() const;
  [[nodiscard]] Duration allowed_queue() const;
  [[nodiscard]] Duration horizon() const;
  [[nodiscard]] std::uint64_t head_start() const;
  [[nodiscard]] Instant drains_at() const;
  void expire(Instant now);

  Config config_;
  Fifo<Acknowledgement> recent_;    ///< those within the horizon
  std::uint64_t recent_bytes_ = 0;  ///< their sum
  // A round trip is split into its directions, so that a queue on the way back does not close this window. The split
  // is arbitrary, but the changes of its two parts are true.
  std::optional<std::uint64_t> clock_offset_;  ///< chosen so that the first response took no time
  Duration idle_outbound_{};                   ///< the way to the peer without a queue
  Duration inbound_{};                         ///< the way back, as last measured
  Duration queue_{};                           ///< how much longer than `idle_outbound_` the way to the peer last took
  Instant confirmed_at_;                       ///< when the way to the peer was last close to `idle_outbound_`
  Instant loaded_at_;                          ///< when a heartbeat last left behind more than kIdleBytes
};

}  // namespace quorate::peer
