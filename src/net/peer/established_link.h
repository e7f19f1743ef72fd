#pragma once
// A link after its handshake (link.h): carries messages, exchanges heartbeats and gossip, and detects silence.
// Its counters, its timeout and its messages outlast the connections.
//
//          start()          suspend()
//   down ----------> up <-------------> silent
//    ^               |     resume()       |
//    +---------------+--------------------+ stop()
//
// Invariants:
// 1. Messages are accepted, sent and delivered only while it is up, and only with the instance that did the handshake.
// 2. At most max_queue_bytes wait to be sent or acknowledged.
// Owned by its Link, on the loop.

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "env/timer.h"
#include "net/peer/framing/reassembler.h"
#include "net/peer/framing/send_queue.h"
#include "net/peer/heartbeat.h"
#include "net/peer/mesh_context.h"
#include "net/peer/recent_median.h"

namespace quorate::peer {

class EstablishedLinkOwner {
 public:
  virtual ~EstablishedLinkOwner() = default;
  /// The peer has responded to a heartbeat.
  virtual void on_acknowledged() = 0;
  /// The owner must call suspend() or stop().
  virtual void on_silent(Duration silence) = 0;
  /// After each of these two, the owner must call stop().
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
  /// Keeps the connection, but counts as down until resume().
  void suspend();
  void resume();
  void stop();

  void on_bytes_received(std::size_t bytes);
  /// Requires is_up().
  void on_frame(Frame& frame);

  /// See Mesh::send() and Mesh::send_urgent().
  bool send(Channel channel, GroupId group, std::span<const Buffer> parts, bool is_urgent);
  /// Sends a packet of a detour in a frame of type `relay` or `relayed`. `node` is its target or its origin.
  bool send_packet(FrameType type, NodeId node, std::span<const Buffer> parts);
  void send_gossip();
  /// Sends a heartbeat or a response to one, at the end of the loop iteration. Requires is_up().
  void send_heartbeat(FrameType type);

  [[nodiscard]] NodeId peer() const { return status_.node; }
  [[nodiscard]] bool is_up() const { return connection_ != nullptr && !is_silent_; }
  /// When the messages are dropped, if the link is still not up.
  [[nodiscard]] Instant expires_at() const;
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
  void come_up();
  void go_down();
  void start_keepalive();
  void deliver(Frame& frame);
  void handle_heartbeat(const Frame& frame);
  void measure_round_trip(const Heartbeat& heartbeat, Instant sent_at, Duration round_trip);
  void handle_gossip(ByteView bytes, std::uint64_t sent_at);
  /// False if the peer reads nothing. Heartbeats must then not make the connection's queue grow without limit.
  [[nodiscard]] bool is_connection_writable() const;
  /// Appends a heartbeat to `chunks_`. `position`: that of the frame after it.
  void append_heartbeat(FrameType type, Instant now, std::uint64_t position);
  void write_chunks();
  void request_flush();
  void flush(std::uint64_t token);
  void on_timer(std::uint64_t token);
  /// Suspects the peer if it has been silent for too long. Returns the time of the next check.
  [[nodiscard]] Instant check_silence(Instant now);
  void trace(std::string_view name, std::uint64_t b = 0) const;

  MeshContext& context_;
  EstablishedLinkOwner& owner_;
  Connection* connection_ = nullptr;
  NodeId relay_;  ///< none if the connection is direct
  bool is_silent_ = false;
  bool checks_history_ = false;
  bool sends_heartbeats_ = false;
  LinkStatus status_;
  Instant up_since_;
  Instant down_since_;

  SendQueue queue_;
  Reassembler reassembler_;
  FrameBatch packets_;                      ///< the packets of detours in this loop iteration
  std::optional<FrameType> due_heartbeat_;  ///< to send in this loop iteration
  std::vector<Buffer> chunks_;              ///< the next write; empty between calls
  std::optional<Instant> saturated_since_;  ///< LinkStatus::saturated lacks the time after this
  bool flush_requested_ = false;

  env::Timer timer_{context_.loop, Callback<>::to<&EstablishedLink::on_timer>(this)};
  AdaptiveTimeout timeout_;
  bool is_suspected_ = false;
  bool is_busy_ = false;  ///< the peer's last frame was a keepalive
  Instant last_heard_;
  Instant next_heartbeat_;
  Instant last_heartbeat_;                      ///< when this node sent a heartbeat or a response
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
