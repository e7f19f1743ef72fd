#pragma once
// The link to one peer: connects or waits for a connection, and does the handshake. It then lends the connection to
// its EstablishedLink, which carries the messages.
//
//           connect              opened, hello               their hello             their instance is recorded
//  waiting ---------> connecting -------------> handshaking -------------> recording --------------------------> up
//           adopt()             their instance is recorded, hello            their first frame
//  waiting ---------> recording ---------------------------------> accepted -------------------> up
//  up <---> silent ---> waiting: after kSilenceLimitsUntilClose, or when there is another way to the peer
//  any state: closed, damaged, refused ---> waiting
//  any state: close() ---> closed
//
// While there is no link, both nodes connect, because one of them may have a stale address. They back off with jitter.
// The node with the greater id waits longer, and the other node breaks the tie if two connections cross.
// After a direct connection has failed, the next attempt takes a detour if there is one. The states are the same.
// Meanwhile a DirectProbe tries the addresses that the peer has announced. Its connection enters at `handshaking`.
//
// A silent link counts as down, so elections begin. But its connection stays open: TCP is probably just waiting to
// retransmit. It gives way to a new process of the peer, to a probe's connection that works, and to a detour.
//
// Invariants:
// 1. The EstablishedLink has the connection exactly while the state is `up` or `silent`.
// 2. on_peer_up and on_peer_down alternate.
// 3. Another process of the peer can take over the link only after the current process's connection has ended.
// Owned by the mesh, on the loop.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "env/timer.h"
#include "net/peer/connection.h"
#include "net/peer/detours.h"
#include "net/peer/direct_probe.h"
#include "net/peer/established_link.h"
#include "net/peer/framing/frame.h"
#include "net/peer/handshake.h"
#include "net/peer/mesh.h"

namespace quorate::peer {

class Link final : public ConnectionOwner, private EstablishedLinkOwner {
 public:
  Link(MeshContext& context, Peer peer);

  void start();
  /// Sets the peer's address for later connections. A link that is up stays up.
  void set_address(std::string address) { peer_.address = std::move(address); }
  /// Takes the peer's announced address from the gossip of `source`, which may be the peer itself.
  void learn_address(NodeId source, const Gossip& gossip);
  /// Closes the link permanently. The object stays alive at least until the end of the loop iteration.
  void close();
  /// See Mesh::exclude().
  void exclude(const Refusal& refusal);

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
  /// Takes over an accepted connection whose hello was accepted.
  void adopt(std::unique_ptr<Connection> connection, const Hello& hello);
  /// Continues the handshake once this node has durably recorded the peer's incarnation (known_incarnations.h).
  void on_incarnation_recorded();
  /// Reports that this node and the peer are incompatible. Repeats the report only if the text changes or the link was
  /// up in between.
  void report_rejection(const LinkError& error);

  [[nodiscard]] const Peer& peer() const { return peer_; }
  [[nodiscard]] bool is_up() const { return state_ == State::up; }
  [[nodiscard]] bool is_silent() const { return state_ == State::silent; }
  [[nodiscard]] Incarnation incarnation() const { return peer_instance_.incarnation; }
  /// Empty unless the link is up and direct.
  [[nodiscard]] std::string local_ip() const { return is_up() ? connection_->local_ip() : ""; }
  [[nodiscard]] EstablishedLink& established() { return established_; }
  [[nodiscard]] LinkStatus status() const;

 private:
  enum class State : std::uint8_t { waiting, connecting, handshaking, recording, accepted, up, silent, closed };

  void on_connected(Connection& connection) override;
  void on_bytes_received(Connection& connection, std::size_t bytes) override;
  void on_frame(Connection& connection, Frame& frame) override;
  void on_lost(Connection& connection, const Loss& loss) override;
  void on_acknowledged() override;
  void on_silent(Duration silence) override;
  void on_damaged(std::string_view what) override;
  void on_late_refusal(const Frame& frame) override;

  [[nodiscard]] bool connects_first() const { return context_.config.self < peer_.node; }
  [[nodiscard]] Duration min_back_off() const;
  void connect(std::uint64_t token);
  /// Notes that the peer did not respond, or could not be reached. If that was direct, a detour is tried next.
  void note_unreachable();
  [[nodiscard]] bool may_abandon_attempt() const;
  void switch_to_direct(std::uint64_t token);
  void handle_handshake(const Frame& frame);
  void handle_refusal(const Frame& frame);
  /// Refuses a peer that has lost its disk, has another history, or runs a version below the cluster version.
  [[nodiscard]] std::optional<Refusal> validate_known_peer(const Hello& hello) const;
  void handle_accepted(Frame& frame);
  /// Writes the peer's ProcessInstance to disk. The handshake continues only when that write is durable.
  void record_instance(const Hello& hello);
  /// True if the peer's hello was accepted on the present connection.
  [[nodiscard]] bool has_process() const;
  void come_up();
  void report_up();
  void report_down();
  [[nodiscard]] Duration time_until_detour() const;
  void check_silent_connection();
  void end_challenge();
  /// Closes the connection. `backs_off`: use the maximum backoff, because an early retry cannot succeed.
  void go_down(const LinkError& error, bool backs_off);
  void schedule_connect(bool backs_off);
  void arm(Instant deadline);
  void on_timer(std::uint64_t token);
  void trace(std::string_view name, std::uint64_t b = 0) const;

  MeshContext& context_;
  Peer peer_;
  State state_ = State::waiting;
  std::unique_ptr<Connection> connection_;
  EstablishedLink established_{context_, peer_.node, *this};
  LinkError last_error_;
  std::uint64_t damaged_frames_ = 0;

  ProcessInstance peer_instance_;   ///< the newest instance of the peer that did a handshake
  Version peer_version_ = 0;        ///< the version that the peer's process runs as
  std::uint64_t peer_attempt_ = 0;  ///< the highest Hello::attempt accepted from `peer_instance_`
  Version peer_oldest_cluster_version_ = 0;
  /// The timeline that this node sent in the hello of its last outgoing connection.
  ClusterTimeline sent_timeline_;
  bool accepted_ = false;             ///< the peer made this connection
  std::uint64_t attempt_ = 0;         ///< counts connection attempts, both outgoing and accepted
  bool refused_crossing_ = false;     ///< the peer's last connection was refused because both sides connected at once
  Incarnation reported_incarnation_;  ///< see MeshEvents::on_peer_up()
  std::optional<DiskProgress> peer_disk_;  ///< from the peer's hello; set if both nodes check their history
  std::optional<Refusal> exclusion_;       ///< applies to `peer_instance_`
  LinkError reported_rejection_;
  std::optional<Instant> challenged_at_;

  /// `connect_timer_` is armed only while the link is waiting, and `timer_` only while it is not up.
  env::Timer connect_timer_{context_.loop, Callback<>::to<&Link::connect>(this)};
  env::Timer timer_{context_.loop, Callback<>::to<&Link::on_timer>(this)};
  bool has_tried_address_ = false;
  Duration back_off_{};

  NodeId relay_;                             ///< of the current connection; none if that is direct
  std::optional<Instant> direct_failed_at_;  ///< set if the next attempt may take a detour
  std::size_t failed_detours_ = 0;           ///< since the link was last up; selects the next relay
  DirectProbe probe_{context_, *this, Callback<>::to<&Link::switch_to_direct>(this)};
};

}  // namespace quorate::peer
