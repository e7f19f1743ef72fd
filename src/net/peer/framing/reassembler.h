#pragma once
// The receiving side of a SendQueue: joins fragments, and skips the frames that a new connection repeats.
//
// Invariants:
// 1. A message is returned only if all its fragments have arrived in order. Otherwise it is lost.
// 2. If connections are reliable, no message is returned twice.
// 3. Incomplete messages take at most `max_held_bytes`.
// Pure. Owned by an EstablishedLink, for one process of the peer.

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "net/peer/framing/frame.h"

namespace quorate::peer {

class Reassembler {
 public:
  enum class Found : std::uint8_t { message, nothing, damaged };

  Reassembler(std::size_t max_message_bytes, std::size_t max_held_bytes)
      : max_message_bytes_(max_message_bytes), max_held_bytes_(max_held_bytes) {}

  /// Begins a connection. Its first position says from where the peer repeats its frames.
  void restart() { is_new_connection_ = true; }
  /// Drops the incomplete messages.
  void discard();
  /// Takes the position of the next frame, from a heartbeat.
  void on_position(std::uint64_t position);
  /// Takes a frame of type `message` or `fragment`. With Found::message, its body is then the whole message.
  [[nodiscard]] Found add(Frame& frame);

  /// The position to acknowledge.
  [[nodiscard]] std::uint64_t received() const { return received_; }

 private:
  struct Partial {
    std::uint64_t message = 0;
    std::size_t message_bytes = 0;
    std::string bytes;
  };
  using Partials = std::map<std::pair<std::uint8_t, GroupId>, Partial>;

  [[nodiscard]] Found add_fragment(Frame& frame);
  void erase(Partials::iterator partial);

  std::size_t max_message_bytes_;
  std::size_t max_held_bytes_;
  Partials partials_;  ///< by channel and group
  std::size_t held_bytes_ = 0;
  std::uint64_t received_ = 0;
  std::uint64_t repeated_bytes_ = 0;  ///< the next frames up to this size have arrived on an earlier connection
  bool is_new_connection_ = false;
};

}  // namespace quorate::peer
