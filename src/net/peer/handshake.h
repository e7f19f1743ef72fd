#pragma once
// The handshake of a link: the hello that each side sends, and the rules for accepting or refusing it.
//
// Invariants:
// 1. A link comes up only between two members of one cluster that have the same protocol and quorum sizes. Each must
//    name the other in its hello.
// 2. A hello and a refusal have the same layout in every version. So any two versions can report to each other why they
//    are incompatible.
// 3. An instance with a different data directory never replaces an instance that this node has accepted. An older
//    instance does so only if it keeps an ancestry, and thus learns from this node's hello that it is old.
// Pure; docs/internals/formats/peer.md describes the format.

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/version.h"
#include "consensus/quorum/phase_sizes.h"
#include "net/peer/disk_state.h"
#include "net/peer/process_instance.h"

namespace quorate::peer {

inline constexpr std::uint16_t kProtocolVersion = 1;        ///< the version of this code
inline constexpr std::uint16_t kOldestProtocolVersion = 1;  ///< the oldest version that it understands
inline constexpr std::size_t kMaxHandshakeBytes = 512;      ///< the largest body of a hello or a refusal
inline constexpr std::size_t kMaxConsensusName = 64;

/// Identifies one founding of a cluster by the first entry that a leader appended to the log of its first group.
struct ClusterTimeline {
  LogIndex index{};  ///< none: the timeline is not known
  std::uint32_t checksum = 0;

  [[nodiscard]] bool contradicts(const ClusterTimeline& other) const { return index == other.index && *this != other; }
  friend bool operator==(const ClusterTimeline&, const ClusterTimeline&) = default;
};

/// Says that the sender's side of a fork has a leader and a quorum in the forked group.
struct QuorumClaim {
  bool is_intact = false;  ///< the receiver has not proved that the sender's disk was rolled back

  friend bool operator==(const QuorumClaim&, const QuorumClaim&) = default;
};

/// The part of a hello that is sent with MeshConfig::checks_history.
struct HelloHistory {
  ClusterTimeline timeline{};
  std::uint64_t repairs = 0;                  ///< DiskProgress::repairs of the sender
  std::uint64_t data_dir_id = 0;              ///< of the receiver, as the sender knows it
  std::vector<SeenStart> seen{};              ///< the receiver's starts
  bool is_voter = false;                      ///< the sender votes in its first group, and is not quarantined
  std::optional<QuorumClaim> quorum_claim{};  ///< only for a receiver that has forked

  friend bool operator==(const HelloHistory&, const HelloHistory&) = default;
};

struct Hello {
  std::uint16_t version = kProtocolVersion;
  std::uint16_t oldest_version = kOldestProtocolVersion;
  ClusterId cluster;
  NodeId from;
  NodeId to;
  ProcessInstance instance;   ///< the sender's process
  std::uint64_t attempt = 0;  ///< increases with each connection from this instance of `from` to `to`
  /// The consensus protocol of the sender's groups. Empty means "raft".
  std::string consensus;
  quorum::PhaseSizes quorum_sizes{};  ///< the quorum sizes of the sender's groups
  /// The format version that the sender runs as (base/version.h). 0 if the hello does not have this field.
  Version runs_as = 0;
  /// The sender opened this connection and will use it as the link, no matter which node has the greater id.
  bool offers_link = false;
  std::optional<HelloHistory> history{};
  /// The sender's kOldestVersion. 0 from release 0.8, which may use version 6.
  Version oldest_cluster_version = 0;

  friend bool operator==(const Hello&, const Hello&) = default;
};

enum class RefusalCode : std::uint8_t {
  none = 0,           ///< never sent
  version = 1,        ///< no version that both sides understand
  wrong_cluster = 2,  ///< the peer belongs to another cluster
  wrong_node = 3,     ///< the hello is for a different node that used to have this node's address
  unknown_node = 4,   ///< this node does not know the peer as a member
  same_node = 5,      ///< the peer has this node's id
  /// A newer instance of the same node was accepted before, or a different process with the same incarnation number.
  older_incarnation = 6,
  older_attempt = 7,  ///< a newer connection from the same instance exists; no operator action is needed
  wrong_side = 8,     ///< the connecting node has the greater id, and must wait for the other node to connect instead
  removed = 9,        ///< the peer was permanently removed from the cluster
  wrong_consensus = 10,  ///< the peer's groups run a different consensus protocol
  wrong_quorums = 11,    ///< the peer's groups have different quorum sizes
  other_data_dir = 12,   ///< the same node was accepted before with a different data directory
  old_program = 13,      ///< the peer's running version is older than the cluster version
  duplicate = 14,        ///< another process with the same node id is still alive and holds the link
  forked = 15,           ///< the two nodes have different entries at a committed index
  quarantined = 16,      ///< the refusing node's data differs from that of a majority
  /// The peer's certificate does not belong to the member that it claims to be.
  wrong_certificate = 20,
  /// The refusing node has recovered from a lost quorum without the peer. Unlike `removed`, no quorum has agreed.
  declared_lost = 21,
};

struct Refusal {
  RefusalCode code = RefusalCode::version;
  std::string text;         ///< for logs
  Divergence divergence{};  ///< only for `forked` and `quarantined`
  /// Only for `unknown_node`, and not sent: the peer has met this node with its present data directory.
  bool knows_data_dir = false;

  [[nodiscard]] bool has_divergence() const { return code == RefusalCode::forked || code == RefusalCode::quarantined; }
};

/// Why a link last failed.
struct LinkError {
  std::string text{};  ///< "timed out", "wrong cluster: ..."; empty if nothing has failed
  RefusalCode refusal = RefusalCode::none;
  NodeId refused{};  ///< the end of the link that was refused

  friend bool operator==(const LinkError&, const LinkError&) = default;
};

[[nodiscard]] std::string encode_hello(const Hello& hello);
[[nodiscard]] Result<Hello> decode_hello(ByteView body);
[[nodiscard]] std::string encode_refusal(const Refusal& refusal);
[[nodiscard]] Result<Refusal> decode_refusal(ByteView body);

/// Encodes a request for the member list, sent by a node that is not a member yet. `joining`: its peer URLs if it wants
/// to be added, else empty.
[[nodiscard]] std::string encode_members_request(std::string_view joining);
[[nodiscard]] bool is_members_request(ByteView body);
/// Returns the peer URLs in a members request; empty if its sender does not ask to be added.
[[nodiscard]] std::string_view joining_urls(ByteView question);

/// Checks the hello of another node. `self` is this side's own hello; its `to` is the expected node, or none if any
/// known node may connect. `is_known`: hello.from is a known node.
[[nodiscard]] std::optional<Refusal> validate_hello(const Hello& hello, const Hello& self, bool is_known);

/// Checks the hello of a node that this node (`self`) last accepted as the instance `known`. The sender must have the
/// same data directory. It must not be older than `known`, unless it `checks_ancestry` itself.
[[nodiscard]] std::optional<Refusal> validate_incarnation(const Hello& hello, const ProcessInstance& known, NodeId self,
                                                          bool checks_ancestry = false);

/// The refusal that `self` sends to a process of `node` while it has a working link to another process of `node`.
[[nodiscard]] Refusal duplicate_refusal(NodeId node, NodeId self);
/// The refusal between two nodes whose logs have forked.
[[nodiscard]] Refusal fork_refusal(NodeId one, NodeId other, const Divergence& fork);
/// The refusal that the quarantined node `self` sends to all others.
[[nodiscard]] Refusal quarantine_refusal(NodeId self, const Divergence& divergence);
/// The refusal that `self` sends to a node of another founding with the same cluster id.
[[nodiscard]] Refusal timeline_refusal(NodeId node, NodeId self);
/// The refusal of a node whose release is no longer supported.
[[nodiscard]] Refusal unsupported_release_refusal(NodeId node);

/// Checks the hello of a known node: it must not run as a version older than the cluster version.
[[nodiscard]] std::optional<Refusal> validate_version(const Hello& hello, Version cluster_version);

/// The trace point for a refusal with this code.
[[nodiscard]] std::string_view trace_name(RefusalCode code);

}  // namespace quorate::peer
