#pragma once
// The messages that a node has for one peer, from Mesh::send() until the peer acknowledges them
// (docs/internals/design/network.md#peer-links).
//
//   add() --> one lane per channel and group --> fragments, round-robin, within the window --+
//                                                                                            +--> sent --> acknowledged
//   add_urgent() ----------------------------------------------------------------------------+
//
// A position counts the bytes of all frames with messages or fragments that this process has sent to the peer. It goes
// on across connections, so a new connection can begin with what is not acknowledged yet.
//
// Invariants:
// 1. The messages of a lane leave in order, and so do the urgent ones. An urgent message never waits for the window.
// 2. The queue holds at most `max_bytes`, including what is sent and not acknowledged.
// 3. acknowledged <= sent, and the frames between these positions are retained.
// Pure. Owned by an EstablishedLink, on the loop.

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <utility>
#include <vector>

#include "base/fifo.h"
#include "net/peer/framing/frame.h"
#include "net/peer/framing/send_window.h"

namespace quorate::peer {

class SendQueue {
 public:
  /// A longer message is never urgent, and is bulk data unless it is a forwarded request. A heartbeat with a whole
  /// lineage summary must fit.
  static constexpr std::size_t kMaxSmallBytes = 8192;

  struct Config {
    Incarnation sender;
    std::size_t max_bytes = 0;
    Duration heartbeat_interval{};
    Duration silence_limit{};
  };
  /// The channel and the group of a message.
  using LaneId = std::pair<std::uint8_t, GroupId>;

  explicit SendQueue(const Config& config);

  /// Begins a connection. Appends the frames that it must carry first to `chunks`, and returns their position.
  [[nodiscard]] std::uint64_t restart(Instant now, std::vector<Buffer>& chunks);
  /// Drops all messages.
  void discard();

  /// True if a message of `bytes` may be added. `unsent`: the bytes that the connection still holds.
  [[nodiscard]] bool has_room(LaneId lane, std::size_t bytes, bool is_bulk, std::size_t unsent) const;
  void add(Instant now, LaneId lane, std::span<const Buffer> parts);
  void add_urgent(LaneId lane, std::span<const Buffer> parts);

  /// Appends the next frames to `chunks`. True if a heartbeat must follow them, so that the peer acknowledges them at
  /// once. The window may then have room for more.
  [[nodiscard]] bool take(Instant now, std::vector<Buffer>& chunks);
  /// `is_request`: the peer will respond to it.
  void on_heartbeat_sent(Instant now, bool is_request);
  void on_acknowledged(Instant now, std::uint64_t position, bool is_peer_saturated);
  /// See SendWindow::on_round_trip().
  void on_round_trip(Instant now, Instant sent_at, Duration time, std::uint64_t responded_at) {
    window_.on_round_trip(now, sent_at, time, responded_at);
  }

  [[nodiscard]] std::uint64_t sent() const { return sent_; }
  /// The bytes that the peer has acknowledged, without those that were discarded.
  [[nodiscard]] std::uint64_t acknowledged_bytes() const { return acknowledged_ - discarded_bytes_; }
  /// The bytes in the lanes.
  [[nodiscard]] std::size_t waiting_bytes() const { return waiting_bytes_; }
  /// True if so much is in flight that it may delay a heartbeat.
  [[nodiscard]] bool is_loaded() const { return in_flight() > SendWindow::kIdleBytes; }
  /// See SendWindow::was_idle_since().
  [[nodiscard]] bool was_idle_since(Instant sent_at) const { return window_.was_idle_since(sent_at); }
  /// When the peer last acknowledged new frames, or had all of them.
  [[nodiscard]] Instant last_progress() const { return last_progress_; }

 private:
  struct Message {
    std::uint64_t number = 0;
    std::size_t bytes = 0;
    std::vector<Buffer> parts;
  };
  struct Lane {
    Fifo<Message> messages;
    std::size_t offset = 0;  ///< the bytes of the first message that have left
  };
  /// A chunk need not end with a frame, so the chunks of one take() are released together.
  struct Retained {
    Buffer chunk;
    std::uint64_t until = 0;  ///< the position after that take()
  };

  [[nodiscard]] std::size_t in_flight() const;
  void append(FrameType type, LaneId lane, std::span<const Buffer> parts);
  void serve_next_lane(std::size_t quantum);
  /// Appends up to `max_bytes` of the lane's first message, and returns how many.
  std::size_t append_from(LaneId id, Lane& lane, std::size_t max_bytes);

  const Config config_;
  SendWindow window_;

  std::map<LaneId, Lane> lanes_;  ///< none is empty
  Fifo<LaneId> schedule_;         ///< each lane once, the next first
  std::size_t waiting_bytes_ = 0;
  std::uint64_t last_number_ = 0;

  FrameBatch batch_;  ///< the frames for the next take()
  Fifo<Retained> retained_;
  std::uint64_t retained_from_ = 0;  ///< the position of the first retained chunk
  std::uint64_t acknowledged_ = 0;
  std::uint64_t requested_ = 0;  ///< the position of the last heartbeat that asked for an acknowledgement
  std::uint64_t sent_ = 0;
  std::uint64_t discarded_bytes_ = 0;
  Instant last_progress_;
};

}  // namespace quorate::peer
