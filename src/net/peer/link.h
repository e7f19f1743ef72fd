#pragma once
// The link to one peer: connects or waits for a connection, does the handshake, carries messages, and detects silence.
//
//           connect              opened, hello               their hello             their instance is recorded
//  waiting ---------> connecting -------------> handshaking -------------> recording --------------------------> up
//           adopt()             their instance is recorded, hello            their first frame
//  waiting ---------> recording ---------------------------------> accepted -------------------> up
//  any state: closed, damaged, silent, refused ---> waiting
//  any state: close() ---> closed
//
// While there is no link, both nodes connect, because one of them may have a stale address. They back off with jitter.
// The node with the greater id waits longer, and the other node breaks the tie if two connections cross.
// After a direct connection has failed, the next attempt takes a detour if there is one. The states are the same.
//
// Invariants:
// 1. Messages are delivered only while the link is up, and only from the instance that did the handshake.
// 2. At most max_queue_bytes wait to be sent.
// 3. on_peer_up and on_peer_down alternate.
// 4. Another process of the peer can take over the link only after the current process's connection has ended.
// Owned by the mesh, on the loop.

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "env/timer.h"
#include "net/peer/adaptive_timeout.h"
#include "net/peer/connection.h"
#include "net/peer/detours.h"
#include "net/peer/direct_probe.h"
#include "net/peer/frame.h"
#include "net/peer/handshake.h"
#include "net/peer/mesh.h"
#include "net/peer/recent_median.h"

namespace quorate::peer {

/// Destroys the elements from first to last. The order of vector::clear() differs between standard libraries. Peers see
/// connections close in that order, so it would make a simulator run depend on the library.
template <class Element>
void clear_in_order(std::vector<std::unique_ptr<Element>>& list) {
  for (std::unique_ptr<Element>& element : list) {
    element.reset();
  }
  list.clear();
}

/// The state and dependencies that all links of a node share.
struct MeshContext {
  const MeshConfig config;
  env::Loop& loop;
  const env::Clock& clock;
  env::Entropy& entropy;
  env::Transport& transport;
  KnownIncarnations& known_incarnations;
  MeshEvents& events;
  TraceSink& traces;
  std::vector<std::unique_ptr<Connection>> ended;  ///< closed connections, destroyed at the end of the loop iteration
  Version cluster_version = 0;                     ///< peers with an older running version are refused
  Instant last_heard{};                            ///< when any link last received bytes
  RecentMaximum wrong_suspicions{AdaptiveTimeout::kMistakeWindow * config.silence_limit};
  Callback<> revalidate_held{};  ///< resumes the handshakes that wait for the outcome of a Link::challenge()
  Callback<> gossip_changed{};   ///< sends this node's gossip to all peers at the end of the loop iteration
  const Mesh* mesh = nullptr;
  Detours* detours = nullptr;
  /// Gossip lists all links, and goes to all peers. A node with many peers therefore sends it less often, so that its
  /// traffic grows only linearly: its intervals are multiplied by this.
  Duration::rep gossip_slowdown = 1;

  /// Keeps a closed connection, which may still be running its own callback, until the end of the loop iteration.
  void destroy_later(std::unique_ptr<Connection> connection);
  void clear_ended(std::uint64_t token);
  /// The starts of this disk that the sender has seen, and that this disk has lost.
  [[nodiscard]] std::vector<SeenStart> lost_starts(const Hello& hello) const;
  /// Compares the starts that the sender has seen with this disk's ancestry, and reports a rollback.
  void check_ancestry(const Hello& hello);
};

class Link final : public ConnectionOwner {
 public:
  Link(MeshContext& context, Peer peer);

  void start();
  /// Sets the peer's address for later connections. A link that is up stays up.
  void set_address(std::string address) { peer_.address = std::move(address); }
  /// Closes the link permanently. The object stays alive at least until the end of the loop iteration.
  void close();
  /// See Mesh::exclude().
  void exclude(const Refusal& refusal);
  bool send(Channel channel, GroupId group, std::span<const Buffer> parts);

  /// Sends a packet of a detour in a frame of type `relay` or `relayed`. `node` is its target or its origin.
  bool send_packet(FrameType type, NodeId node, std::span<const Buffer> parts);
  void send_gossip();

  /// The hello that this node sends to the peer.
  [[nodiscard]] Hello own_hello() const;
  /// Checks a hello that validate_hello() accepted: it must be newer than this link's current connection.
  [[nodiscard]] std::optional<Refusal> validate_newer(const Hello& hello) const;
  /// Breaks the tie when both nodes connect at once: refuses the hello if this node's own connection should become the
  /// link. Call it only for a hello that validate_newer() accepted.
  [[nodiscard]] std::optional<Refusal> validate_direction(const Hello& hello);
  /// True if the hello comes from a second process of the connected peer, one that uses the same data directory or a
  /// copy of it.
  [[nodiscard]] bool is_contested_by(const Hello& hello) const;
  /// True if handling the hello must be postponed: it comes from a new process of the peer, and this node has not yet
  /// checked whether the previously known process still runs at the peer's address. In that case this function starts a
  /// connection attempt, and MeshContext::revalidate_held is called when the attempt ends.
  [[nodiscard]] bool tries_address_before(const Hello& hello);
  /// Sends a heartbeat to check that the connected process is still alive. MeshContext::revalidate_held is called when
  /// the process responds or its connection ends.
  void challenge();
  /// True if the connected process has responded to a heartbeat that was sent at `time` or later.
  [[nodiscard]] bool has_responded_since(Instant time) const { return is_up() && last_acknowledged_ >= time; }
  /// Takes over an accepted connection whose hello was accepted.
  void adopt(std::unique_ptr<Connection> connection, const Hello& hello);
  /// Continues the handshake once this node has durably recorded the peer's incarnation (known_incarnations.h).
  void on_incarnation_recorded();
  /// Reports that this node and the peer are incompatible. Repeats the report only if the text changes or the link was
  /// up in between.
  void report_rejection(const LinkError& error);

  [[nodiscard]] const Peer& peer() const { return peer_; }
  [[nodiscard]] bool is_up() const { return state_ == State::up; }
  [[nodiscard]] bool checks_history() const { return is_up() && peer_disk_.has_value(); }
  [[nodiscard]] Instant up_since() const { return up_since_; }
  [[nodiscard]] Incarnation incarnation() const { return peer_instance_.incarnation; }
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
  enum class State : std::uint8_t { waiting, connecting, handshaking, recording, accepted, up, closed };

  void on_connected(Connection& connection) override;
  void on_bytes_received(Connection& connection, std::size_t bytes) override;
  void on_frame(Connection& connection, Frame& frame) override;
  void on_lost(Connection& connection, const Loss& loss) override;

  [[nodiscard]] bool has_room(Channel channel, std::size_t bytes) const;
  [[nodiscard]] bool connects_first() const { return context_.config.self < peer_.node; }
  [[nodiscard]] Duration min_back_off() const;
  void connect(std::uint64_t token);
  /// Notes that the peer did not respond, or could not be reached. If that was direct, a detour is tried next.
  void note_unreachable();
  void switch_to_direct(std::uint64_t token);
  void handle_handshake(const Frame& frame);
  void handle_refusal(const Frame& frame);
  /// Refuses a peer that has lost its disk, has another history, or runs a version below the cluster version.
  [[nodiscard]] std::optional<Refusal> validate_known_peer(const Hello& hello) const;
  void handle_accepted(Frame& frame);
  /// Writes the peer's ProcessInstance to disk. The handshake continues only when that write is durable.
  void record_instance(const Hello& hello);
  void handle_established(Frame& frame);
  void deliver(Frame& frame);
  void handle_heartbeat(const Frame& frame);
  void handle_gossip(ByteView bytes, std::uint64_t sent_at);
  void send_heartbeat(FrameType type, Instant now);
  void come_up();
  void start_keepalive();
  void end_challenge();
  /// Closes the connection. `backs_off`: use the maximum backoff, because an early retry cannot succeed.
  void go_down(const LinkError& error, bool backs_off);
  void damaged(std::string_view what);
  void schedule_connect(bool backs_off);
  void arm(Instant deadline);
  void on_timer(std::uint64_t token);
  /// Suspects the peer if it has been silent for too long. Returns the time of the next check.
  [[nodiscard]] Instant check_silence(Instant now);
  void request_flush();
  void flush(std::uint64_t token);
  void trace(std::string_view name, std::uint64_t b = 0) const;

  MeshContext& context_;
  Peer peer_;
  LinkStatus status_;
  State state_ = State::waiting;
  std::unique_ptr<Connection> connection_;
  FrameBatch batch_;  ///< the frames of this loop iteration
  bool flush_requested_ = false;

  ProcessInstance peer_instance_;     ///< the newest instance of the peer that did a handshake
  Version peer_version_ = 0;          ///< the version that the peer's process runs as
  std::uint64_t peer_attempt_ = 0;    ///< the highest Hello::attempt accepted from `peer_instance_`
  Timeline sent_timeline_;            ///< in the hello of the last connection that this node made
  bool accepted_ = false;             ///< the peer made this connection
  std::uint64_t attempt_ = 0;         ///< counts connection attempts, both outgoing and accepted
  bool refused_crossing_ = false;     ///< the peer's last connection was refused because both sides connected at once
  Incarnation reported_incarnation_;  ///< see MeshEvents::on_peer_up()
  std::optional<DiskProgress> peer_disk_;  ///< from the peer's hello; set if both nodes check their history
  std::optional<Refusal> exclusion_;       ///< applies to `peer_instance_`
  LinkError reported_rejection_;
  std::optional<Instant> challenged_at_;
  Instant last_acknowledged_ = Instant::min();  ///< send time of the latest heartbeat that the peer has acknowledged

  /// `connect_timer_` is armed only while the link is waiting, and `timer_` only while it has a connection.
  env::Timer connect_timer_{context_.loop, Callback<>::to<&Link::connect>(this)};
  env::Timer timer_{context_.loop, Callback<>::to<&Link::on_timer>(this)};
  AdaptiveTimeout timeout_;
  bool has_tried_address_ = false;
  bool is_suspected_ = false;
  bool is_busy_ = false;  ///< the peer's last frame was a keepalive
  Duration back_off_{};
  Instant up_since_;
  Instant down_since_;
  Instant last_heard_;
  Instant next_heartbeat_;
  std::uint64_t echo_ = 0;  ///< the peer's timestamp, to echo in the next heartbeat; 0: none
  Instant echo_since_;      ///< when that timestamp arrived
  RecentMedian round_trips_;
  /// How late this node sends its heartbeats. If it is starved of CPU, the round trips alone do not show that.
  RecentMedian heartbeat_delays_;

  std::optional<Gossip> gossip_;      ///< the peer's; set only while the link is up
  std::uint64_t gossip_sent_at_ = 0;  ///< on the peer's clock
  Instant gossip_received_at_;
  Instant next_gossip_;

  NodeId relay_;                             ///< of the current connection; none if that is direct
  std::optional<Instant> direct_failed_at_;  ///< set if the next attempt may take a detour
  std::size_t failed_detours_ = 0;           ///< since the link was last up; selects the next relay
  DirectProbe probe_{context_, *this, Callback<>::to<&Link::switch_to_direct>(this)};
};

}  // namespace quorate::peer
