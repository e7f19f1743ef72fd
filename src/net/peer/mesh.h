#pragma once
// The links of a node: one connection per pair of nodes, which carries the messages of all groups.
//
// Invariants:
// 1. A frame is delivered only if its checksum matches and the handshake named this cluster, this node and a known
//    peer.
// 2. Queues are bounded in bytes. Messages beyond the limit are dropped and counted: links do not guarantee delivery.
// 3. Each pair has one heartbeat. A peer is down after a reset, or after a silence longer than the limit. If its
//    process is back within kSilenceLimitsUntilClose, it gets each message that was accepted for it, once.
// 4. A peer whose disk is older than this node has seen it learns that before the link comes up, or is refused.
// 5. All messages of a loop iteration that fit into the link's window are sent in one write per peer.
// Either node of a pair may open the connection, directly or through a third member (detours.h).
// Format: docs/internals/formats/peer.md.
// Owned by the node's host, on the loop.

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/histogram.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/trace.h"
#include "base/version.h"
#include "consensus/quorum/phase_sizes.h"
#include "env/clock.h"
#include "env/entropy.h"
#include "env/loop.h"
#include "env/transport.h"
#include "net/peer/gossip.h"
#include "net/peer/handshake.h"
#include "net/peer/known_incarnations.h"
#include "net/peer/process_instance.h"

namespace quorate::peer {

/// A keepalive means that the peer's event loop is busy, not dead. It is valid for this many heartbeat intervals.
inline constexpr int kHeartbeatsPerKeepalive = 3;

/// A link that is down keeps its messages, and a silent connection stays open, until the peer has acknowledged nothing
/// for this many silence limits. That is longer than a client's request waits with the default timeouts.
inline constexpr int kSilenceLimitsUntilClose = 8;

/// Identifies the component of the receiving node that a message is for.
enum class Channel : std::uint8_t {
  consensus = 1,  ///< messages of the consensus cores
  service = 2,    ///< forwarded requests and their responses
  snapshot = 3,   ///< snapshot chunks
  repairing = 4,  ///< log repair: payloads lost from a damaged log
};

struct Peer {
  NodeId node;
  std::string address;  ///< "host:port"
};

/// The names by which a certificate can identify a server. A member may have several such entries.
struct MemberNames {
  NodeId node;  ///< none: the server is listed by the operator, but is not a member yet
  std::string name;
  std::string urls;  ///< URLs or addresses, separated by commas
};

struct MeshConfig {
  ClusterId cluster;
  NodeId self;
  ProcessInstance instance;
  std::string consensus;  ///< see Hello::consensus
  quorum::PhaseSizes quorum_sizes{};
  Version version = kNewestVersion;  ///< this node's running version
  Version cluster_version = 0;       ///< the cluster's version at the start; see set_cluster_version()
  /// See Hello::oldest_cluster_version.
  Version oldest_cluster_version = kOldestVersion;
  std::vector<std::string> listen_addresses;  ///< "host:port"
  std::vector<Peer> peers;                    ///< all members except this node
  std::vector<NodeId> removed;                ///< former members, which can never be members again
  std::vector<NodeId> lost{};                 ///< see RefusalCode::declared_lost
  /// This many ids directly below `cluster` count as earlier ids of this cluster. All nodes with such an id are
  /// removed.
  std::uint64_t former_cluster_ids = 0;
  Duration heartbeat_interval = std::chrono::milliseconds(100);
  Duration silence_limit = std::chrono::milliseconds(1000);  ///< the link goes down after this long without a frame
  /// If true, a peer is suspected as soon as its silence is unusually long for its link, even before the link goes down
  /// (adaptive_timeout.h).
  bool suspects_early = false;
  bool gossips = false;       ///< tells the peers about this node's links and condition (gossip.h)
  bool uses_detours = false;  ///< opens, accepts and relays detours; needs `gossips`
  /// Detects disks that were rolled back, and logs that have forked (group/lineage/README.md).
  bool checks_history = false;
  Duration reconnect_min = std::chrono::milliseconds(10);
  Duration reconnect_max = std::chrono::milliseconds(1000);
  std::size_t max_frame_bytes = 16U << 20;
  std::size_t max_queue_bytes = 64U << 20;  ///< per peer; entries and snapshots may use a quarter of it
};

/// Histogram bucket bounds for round-trip times, in nanoseconds: 0.1 ms to 3.3 s.
inline constexpr auto kRoundTripBounds = doubling_bounds<16>(100'000);

/// A reading of a peer's wall clock. It is tied to our monotonic clock, so it stays valid if our wall clock jumps.
struct ClockReading {
  WallTime wall;
  Instant received_at;
  Duration max_delay{};  ///< the peer read its clock at most this long before `received_at`
};

/// The state of a link for log lines, status and metrics.
struct LinkStatus {
  NodeId node;
  bool up = false;
  NodeId relay{};            ///< the member through which the link runs; none if it is direct or down
  ProcessInstance instance;  ///< the peer's last accepted instance
  Version version = 0;       ///< the version that the peer announced in its handshake
  LinkError last_error;
  Duration round_trip{};                    ///< the round-trip time of the last heartbeat
  Histogram round_trips{kRoundTripBounds};  ///< without those that the link's own queue may have delayed
  /// The peer's wall clock minus ours, with an error of up to half a round trip; none: not known.
  std::optional<Duration> clock_offset;
  std::optional<ClockReading> clock{};  ///< from the last heartbeat; it is kept while the link is down
  std::uint64_t sent_bytes = 0;
  std::uint64_t received_bytes = 0;
  std::uint64_t dropped_frames = 0;       ///< not sent: link down, queue full or message too long
  std::uint64_t damaged_frames = 0;       ///< received with a wrong checksum or format; each ended its connection
  std::uint64_t stale_frames = 0;         ///< ignored, because their sender is not the peer's current incarnation
  std::uint64_t losses = 0;               ///< how often the link went down
  std::uint64_t late_heartbeats = 0;      ///< heartbeats sent more than an interval late, a sign of CPU starvation
  Duration unreachable{};                 ///< total time without a link since this node started
  Duration timeout{};                     ///< the silence after which the peer is suspected; at most the silence limit
  std::uint64_t wrong_suspicions = 0;     ///< how often a suspected peer recovered before its link went down
  std::vector<NodeId> possible_relays{};  ///< only if the link has a relay: all members that could be it
  std::size_t queued_bytes = 0;           ///< messages that wait for the link's window
  std::uint64_t acknowledged_bytes = 0;   ///< bytes of messages that the peer has acknowledged
  Duration saturated{};                   ///< total time during which messages waited for the window
  Version oldest_cluster_version = 0;     ///< see Hello::oldest_cluster_version
  std::uint64_t closed_connections = 0;   ///< how often an established connection ended
  bool is_peer_saturated = false;         ///< messages for this node wait at the peer, as of its last heartbeat
};

/// The minimum of this node's version (`own`) and the versions of all connected peers.
[[nodiscard]] Version lowest_version(Version own, std::span<const LinkStatus> links);

/// Outcomes of a handshake that tell a node whether it is the member that the others expect.
enum class LinkEvent : std::uint8_t {
  established,
  id_mismatch,    ///< a peer connected and expected a different member at this address
  other_cluster,  ///< this node connected and found a different cluster at the peer's address
};

class MeshEvents {
 public:
  virtual ~MeshEvents() = default;
  /// Delivers one message. The receiver may slice and keep it, which also keeps its receive block alive.
  virtual void on_message(NodeId from, Channel channel, GroupId group, Buffer message) = 0;
  /// `incarnation` rises with each new process of the peer, even if its disk was rolled back.
  virtual void on_peer_up(NodeId node, Incarnation incarnation) = 0;
  virtual void on_peer_down(NodeId node, Incarnation incarnation, std::string_view reason) = 0;
  /// Called once per period of silence when a peer is suspected of having failed. See MeshConfig::suspects_early.
  virtual void on_peer_suspected(NodeId /*node*/) {}
  /// Called when Mesh::gossip_of(node) has been renewed.
  virtual void on_gossip(NodeId /*node*/) {}
  /// One side refused the other for a reason that an operator must fix (wrong cluster, duplicate id).
  virtual void on_peer_rejected(NodeId node, std::string_view reason) = 0;
  /// Called for each refusal between this node and `node`. `is_ours`: this node has sent it.
  virtual void on_refusal(NodeId /*node*/, const Refusal& /*refusal*/, bool /*is_ours*/) {}
  /// Called when an attempt to reach `node` has had a result: a link, a refusal, or no response.
  virtual void on_peer_tried(NodeId /*node*/) {}
  /// Called when the hello of `prover` proves that this node's disk was rolled back, even if that has been repaired.
  /// The link to it comes up only after a KnownIncarnations::save() for it has finished.
  virtual void on_rolled_back(NodeId /*prover*/, const SeenStart& /*seen*/) {}
  /// Called first if that prover is not a known member: it was added in the time that this disk has lost. Returns the
  /// refusal for it if that proves a fork.
  [[nodiscard]] virtual std::optional<Refusal> on_unknown_prover(NodeId /*prover*/, bool /*is_voter*/) {
    return std::nullopt;
  }
  /// Called when this node refuses the hello of a node that has forked, if that hello has a claim.
  virtual void on_quorum_claim(NodeId /*node*/, QuorumClaim /*claim*/) {}
  /// These three go into HelloHistory.
  [[nodiscard]] virtual ClusterTimeline timeline() { return {}; }
  [[nodiscard]] virtual bool is_voter() const { return false; }
  [[nodiscard]] virtual std::optional<QuorumClaim> quorum_claim_for(NodeId /*node*/) const { return std::nullopt; }
  /// Reports the outcome of each handshake, for logging.
  virtual void on_link_event(NodeId /*node*/, LinkEvent /*event*/) {}
  /// A peer says that this node was removed from the cluster.
  virtual void on_removed(std::string_view reason) = 0;
  /// Returns the encoded member list for a node that asks for it. `joining` holds that node's peer URLs if it wants to
  /// be added, and is empty otherwise.
  [[nodiscard]] virtual Buffer describe_members(std::string_view joining) = 0;
  /// All members, including this node. Called for each hello and members request that comes with a certificate.
  [[nodiscard]] virtual std::vector<MemberNames> member_names() { return {}; }
};

class Mesh {
 public:
  [[nodiscard]] static Result<std::unique_ptr<Mesh>> start(MeshConfig config, env::Loop& loop, const env::Clock& clock,
                                                           env::Entropy& entropy, env::Transport& transport,
                                                           KnownIncarnations& known_incarnations, MeshEvents& events,
                                                           TraceSink& traces);
  virtual ~Mesh() = default;

  /// Queues one message, the concatenation of `parts`, after the earlier ones of its channel and group. Only small
  /// parts are copied. False if it was dropped, because the link is down or the queue is full.
  virtual bool send(NodeId to, Channel channel, GroupId group, std::span<const Buffer> parts) = 0;
  /// Like send(), for a small message that may overtake those of send(): a heartbeat, a vote, an acknowledgement.
  virtual bool send_urgent(NodeId to, Channel channel, GroupId group, std::span<const Buffer> parts) {
    return send(to, channel, group, parts);
  }

  /// Adds a link to a new node, or changes a node's address. Ignored for a retired node.
  virtual void set_peer(Peer peer) = 0;
  /// Removes a node that is no longer a member. Its link stays up for one silence limit, so that the node can learn of
  /// its removal. After that, its connections are always refused.
  virtual void retire(NodeId node) = 0;

  /// Closes the link, and refuses the peer's present process with `refusal`.
  virtual void exclude(NodeId /*node*/, const Refusal& /*refusal*/) {}
  /// True if the link is up, and both nodes have MeshConfig::checks_history.
  [[nodiscard]] virtual bool checks_history_with(NodeId /*node*/) const { return false; }

  /// From now on, peers whose running version is below `version` are refused.
  virtual void set_cluster_version(Version version) = 0;

  /// Call this for the `recorded` event of KnownIncarnations. It resumes the link's handshake.
  virtual void on_incarnation_recorded(NodeId node) = 0;

  [[nodiscard]] virtual bool is_up(NodeId node) const = 0;
  /// When the link came up; none: it is down.
  [[nodiscard]] virtual std::optional<Instant> up_since(NodeId node) const = 0;
  /// A keepalive frame means that the peer is alive but busy. Returns how much longer the peer counts as busy if no
  /// further frame arrives; zero unless its last frame was a keepalive.
  [[nodiscard]] virtual Duration busy_for(NodeId /*node*/) const { return {}; }
  [[nodiscard]] virtual bool has_busy_peer() const { return false; }
  [[nodiscard]] virtual std::vector<LinkStatus> links() const = 0;

  /// Sets Gossip::condition of this node. An urgent change is sent at once, any other within the silence limit.
  virtual void set_condition(std::string /*condition*/, bool /*is_urgent*/) {}
  [[nodiscard]] virtual Gossip own_gossip() const { return {}; }
  /// The last gossip of a peer, valid until control returns to the loop. Null if the link is down, or the peer sends
  /// none.
  [[nodiscard]] virtual const Gossip* gossip_of(NodeId /*node*/) const { return nullptr; }
};

}  // namespace quorate::peer
