#pragma once
// A link after its handshake (link.h): carries messages, exchanges heartbeats and gossip, and detects silence.
// It runs from start() to stop(), once for each connection. Its counters and its timeout outlast the connections.
//
// Invariants:
// 1. Messages are delivered only while it runs, and only from the instance that did the handshake.
// 2. At most max_queue_bytes wait to be sent.
// Owned by its Link, on the loop.

#include <cstdint>
#include <optional>
#include <span>

#include "env/timer.h"
#include "net/peer/mesh_context.h"
#include "net/peer/recent_median.h"

namespace quorate::peer {

class EstablishedLinkOwner {
 public:
  virtual ~EstablishedLinkOwner() = default;
  /// The peer has responded to a heartbeat.
  virtual void on_acknowledged() = 0;
  /// After each of these three, the owner must call stop().
  virtual void on_silent(Duration silence) = 0;
  virtual void on_damaged(std::string_view what) = 0;
  virtual void on_late_refusal(const Frame& frame) = 0;
};

class EstablishedLink {
 public:
  /// The outcome of a handshake.
  struct Terms {
    ProcessInstance instance;
    Version version = 0;
    NodeId relay;                   ///< none if the connection is direct
    bool checks_history = false;    ///< both nodes do
    bool sends_heartbeats = false;  ///< otherwise this node responds to the peer's
  };

  EstablishedLink(MeshContext& context, NodeId peer, EstablishedLinkOwner& owner);

  /// `connection` must stay alive until stop().
  void start(Connection& connection, const Terms& terms);
  void stop();

  void on_bytes_received(std::size_t bytes);
  /// Requires is_up().
  void on_frame(Frame& frame);

  /// See Mesh::send().
  bool send(Channel channel, GroupId group, std::span<const Buffer> parts);
  /// Sends a packet of a detour in a frame of type `relay` or `relayed`. `node` is its target or its origin.
  bool send_packet(FrameType type, NodeId node, std::span<const Buffer> parts);
  void send_gossip();
  /// Sends a heartbeat or a response to one. Requires is_up().
  void send_heartbeat(FrameType type, Instant now);

  [[nodiscard]] NodeId peer() const { return status_.node; }
  [[nodiscard]] bool is_up() const { return connection_ != nullptr; }
  [[nodiscard]] bool checks_history() const { return is_up() && checks_history_; }
  [[nodiscard]] Instant up_since() const { return up_since_; }
  /// True if the connected process has responded to a heartbeat that was sent at `time` or later.
  [[nodiscard]] bool has_responded_since(Instant time) const { return is_up() && last_acknowledged_ >= time; }
  /// See LinkSummary::round_trip.
  [[nodiscard]] Duration round_trip() const { return round_trips_.get() + heartbeat_delays_.get(); }
  /// See LinkSummary::can_relay. It implies that gossip() is not null.
  [[nodiscard]] bool can_relay() const;
  /// See Mesh::gossip_of().
  [[nodiscard]] const Gossip* gossip() const { return gossip_ ? &*gossip_ : nullptr; }
  [[nodiscard]] Instant gossip_received_at() const { return gossip_received_at_; }
  /// See Mesh::busy_for().
  [[nodiscard]] Duration busy_for() const;
  [[nodiscard]] LinkStatus status() const;

 private:
  void start_keepalive();
  void deliver(Frame& frame);
  void handle_heartbeat(const Frame& frame);
  void handle_gossip(ByteView bytes, std::uint64_t sent_at);
  [[nodiscard]] bool has_room(Channel channel, std::size_t bytes) const;
  void request_flush();
  void flush(std::uint64_t token);
  void on_timer(std::uint64_t token);
  /// Suspects the peer if it has been silent for too long. Returns the time of the next check.
  [[nodiscard]] Instant check_silence(Instant now);
  void trace(std::string_view name, std::uint64_t b = 0) const;

  MeshContext& context_;
  EstablishedLinkOwner& owner_;
  Connection* connection_ = nullptr;
  bool checks_history_ = false;
  LinkStatus status_;
  Instant up_since_;
  Instant down_since_;
  FrameBatch batch_;  ///< the frames of this loop iteration
  bool flush_requested_ = false;

  env::Timer timer_{context_.loop, Callback<>::to<&EstablishedLink::on_timer>(this)};
  AdaptiveTimeout timeout_;
  bool is_suspected_ = false;
  bool is_busy_ = false;  ///< the peer's last frame was a keepalive
  Instant last_heard_;
  Instant next_heartbeat_;
  Instant last_acknowledged_ = Instant::min();  ///< send time of the latest heartbeat that the peer has acknowledged
  std::uint64_t echo_ = 0;                      ///< the peer's timestamp, to echo in the next heartbeat; 0: none
  Instant echo_since_;                          ///< when that timestamp arrived
  RecentMedian round_trips_;
  /// How late this node sends its heartbeats. If it is starved of CPU, the round trips alone do not show that.
  RecentMedian heartbeat_delays_;

  std::optional<Gossip> gossip_;      ///< the peer's; set only while the link is up
  std::uint64_t gossip_sent_at_ = 0;  ///< on the peer's clock
  Instant gossip_received_at_;
  Instant next_gossip_;
};

}  // namespace quorate::peer
