#pragma once
// A node's report about itself, its links and each of its services. Facts only: evaluation.h evaluates them.
//
// Value types. docs/internals/formats/health.md describes the encoding in which the CLI receives a report.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "base/version.h"
#include "cluster/recovery/log_copy.h"
#include "consensus/contract/entry.h"
#include "consensus/quorum/phase_sizes.h"
#include "net/peer/handshake.h"
#include "node/health/finding.h"

namespace quorate::health {

/// Another member, as the reporting node sees it.
struct PeerReport {
  NodeId node{};
  std::string name{};  ///< the peer's id if it has no name
  std::string urls{};  ///< peer URLs, separated by commas
  bool has_started = true;
  bool is_linked = true;
  peer::LinkError link_error{};  ///< why the peer is not connected
  /// The peer's wall clock minus ours. Trends::complete() unsets it unless it is large and persistent.
  std::optional<Duration> clock_offset{};
  /// The peer is suspected after being silent for this long.
  std::optional<Duration> timeout{};
  std::uint64_t restarts = 0;  ///< restarts within Trends::kRestartMemory; set by Trends
  Incarnation incarnation{};   ///< the peer's incarnation when it was last connected
  NodeId relay{};              ///< the member through which the link runs; none if it is direct
  /// The share of the last minute in which messages to the peer waited for the link, and its throughput meanwhile.
  /// Set by LoadMeter.
  std::uint64_t saturated_percent = 0;
  std::uint64_t saturated_bytes_per_second = 0;

  friend bool operator==(const PeerReport&, const PeerReport&) = default;
};

/// The replication progress of another member. Only the leader knows it.
struct Progress {
  NodeId node{};
  LogIndex match{};
  bool is_behind = false;  ///< lacks entries that were committed long ago; set by Trends

  friend bool operator==(const Progress&, const Progress&) = default;
};

/// A limit that a service has reached, so that it currently refuses clients.
struct ReachedLimit {
  std::string what{};  ///< what is limited, such as "connections from one address"
  std::uint64_t limit = 0;
  std::string who{};      ///< the clients that are refused; empty: all
  std::string setting{};  ///< the flag that raises the limit; empty if the limit is fixed

  friend bool operator==(const ReachedLimit&, const ReachedLimit&) = default;
};

/// Why a leadership ended. If members saw different causes, the highest explains the others. The numbers are encoded.
enum class ElectionCause : std::uint8_t {
  unknown = 0,
  no_heartbeats = 1,  ///< although the link to the leader was up
  quorum_lost = 2,
  link_silent = 3,
  connection_closed = 4,
  loop_stalled = 5,
  restarted = 6,
  transfer = 7,
  disk_stalled = 8,  ///< such a leader transfers its leadership, but not deliberately
};

/// An election, identified by the leadership that it ended.
struct Election {
  Term term{};
  NodeId leader{};
  ElectionCause cause = ElectionCause::unknown;
  std::optional<Duration> age{};

  friend bool operator==(const Election&, const Election&) = default;
};

struct ServiceReport {
  // The service fills in these fields.
  std::string name{};
  /// Completes "start it with ...", for a member that does not run the service. Empty if every member runs it.
  std::string start_hint{};
  std::string setup{};   ///< settings that must be the same on all members, as text
  std::string policy{};  ///< settings that should match on all members; a difference does not harm the data
  bool needs_leader = true;
  quorum::PhaseSizes quorum_sizes{};
  std::vector<ReachedLimit> limits{};
  std::vector<Finding> alarms{};  ///< service-specific problems; several members may report the same one
  std::uint64_t revision = 0;     ///< the revision of the service's data on this node; 0: the service has no revisions
  /// Advice for a permanently lost majority. The word ENDPOINT stands for the survivor with the newest data.
  std::string recovery_advice = "see docs/operating/disaster-recovery.md#quorum-loss";
  bool is_server_advice = true;  ///< applies to `recovery_advice`; see Finding
  std::string
      not_ready{};  ///< why this node fails the service's check in /readyz, even with a leader; empty: it passes

  // The node fills in the following fields. If the service has several groups, they describe a leaderless group if
  // there is one, and otherwise the first group.
  GroupId first_group{};
  bool is_hosted = true;  ///< false: the node has the service's data but does not run it; the next fields are not set
  bool is_in_repair = false;
  NodeId leader{};
  Term term{};
  LogIndex commit{};
  /// True if this member knows of no committed entry of the leader's term. After a rollback, a leader may never get
  /// one.
  bool awaits_first_commit = false;
  /// Only set while a service with one log has no working leader. The encoding has what the choice of the newest copy
  /// reads.
  cluster::LogCopy log{};
  consensus::Membership membership{};
  std::vector<Progress> progress{};
  /// The age of the last restorable point that was reported to this process.
  std::optional<Duration> backup_age{};
  std::vector<Election> elections{};  ///< the recent ones of the first group; see ElectionLog

  [[nodiscard]] bool has_working_leader() const { return !leader.is_none() && !awaits_first_commit; }

  friend bool operator==(const ServiceReport&, const ServiceReport&) = default;
};

struct DiskReport {
  std::uint64_t free_bytes = 0;
  std::uint64_t total_bytes = 0;  ///< 0: unknown
  bool is_nearly_full = false;    ///< this and is_slow are set by Trends
  bool is_slow = false;
  std::uint64_t reserve_bytes = 0;  ///< 0: the node keeps no reserve
  bool is_below_reserve = false;
  /// The time until the free space reaches the reserve, if it keeps shrinking as it has recently. Set by Trends.
  std::optional<Duration> time_left{};
  bool has_hung_engine = false;

  friend bool operator==(const DiskReport&, const DiskReport&) = default;
};

/// The numbers are encoded and must not change.
enum class Resource : std::uint8_t {
  memory = 0,  ///< for keys and znodes
  disk = 1,
  inodes = 2,
  connections = 3,    ///< as far as file descriptors limit them
  client_memory = 4,  ///< for connections and watches
};
/// The name in metrics and in the kinds of findings.
[[nodiscard]] std::string_view resource_name(Resource resource);

/// A resource that can run out. Its gauges, findings and alerts all derive from this.
struct ResourceUsage {
  Resource resource{};
  std::uint64_t used = 0;
  std::uint64_t limit = 0;  ///< refusals begin here
  bool is_full = false;
  bool is_nearly_full = false;  ///< also if it is full; set by Trends
  bool drops_entries = false;   ///< the node drops log entries for lack of it, so no deletion reaches it

  friend bool operator==(const ResourceUsage&, const ResourceUsage&) = default;
};

/// A file with certificates that one of the node's ports uses, as it is on disk now.
struct CertificateReport {
  std::string port{};  ///< kClientPort, kPeerPort (file_findings.h), or the name of a service with a port of its own
  std::string file{};
  bool is_authority = false;      ///< the file has the trusted CAs, not the port's own certificate
  std::int64_t expires_at_s = 0;  ///< Unix time
  std::int64_t validity_s = 0;    ///< the time until then. A Duration is too short for the year 9999
  std::string rejection{};        ///< why the other side would reject it; empty if it would not
  /// The rejection depends on the peers' settings, and was the same at the start. So a working link disproves it.
  bool may_be_accepted = false;
  std::vector<std::uint64_t> keys{};   ///< only for the peer port; see tls::CheckedFile
  std::vector<std::uint64_t> names{};  ///< the same

  friend bool operator==(const CertificateReport&, const CertificateReport&) = default;
};

struct NodeReport {
  NodeId self{};
  std::string name{};
  ClusterId cluster{};
  std::uint64_t process = 0;  ///< identifies the process: it differs for each start, also between copies of one member
  std::string not_ready{};    ///< why the node does not serve clients; empty if it is ready
  DiskReport disk{};
  bool responds_slowly = false;  ///< it responds much later than its peers, so it does not lead
  std::vector<PeerReport> peers{};
  std::vector<ServiceReport> services{};   ///< the first one owns the cluster's membership
  std::vector<Finding> history{};          ///< rollbacks, forks and quarantines, of this node and of its peers
  std::vector<ResourceUsage> resources{};  ///< only those that have a limit
  Version version = 0;                     ///< the version that the node runs
  Version max_cluster_version = 0;         ///< see service::ServiceConfig
  std::string host_label{};                ///< see node::NodeOptions
  bool has_busy_loop = false;              ///< for most of the last minute; set by LoadMeter
  std::uint64_t exhausted_millicores = 0;  ///< its CPU limit, if it uses all of it; otherwise 0
  std::string advice_to_continue{};        ///< see node::NodeOptions; only set while a service has no leader
  std::vector<CertificateReport> certificates{};
  std::string start_refusal{};  ///< why a start would refuse the files that are on disk now; empty if it would not
  /// As the next start would read them. A peer's certificate needs one of these among its `names`. Empty: any will do.
  std::vector<std::uint64_t> allowed_peer_names{};

  // The CLI fills in the next two fields; they are not serialized.
  std::string endpoint{};
  bool names_all_services = true;  ///< false if services may be missing, because the node is catching up

  /// Null if the node does not know that member.
  [[nodiscard]] const PeerReport* find_peer(NodeId node) const;
  /// Null if the resource has no limit.
  [[nodiscard]] const ResourceUsage* find_resource(Resource resource) const;
  /// The effective election timeout. Each peer link has its own: this is the one for the leader of the first service,
  /// or else the longest.
  /// None if the node has no link.
  [[nodiscard]] std::optional<Duration> election_timeout() const;
  /// This node's entry for the service that `other` describes, or null.
  [[nodiscard]] const ServiceReport* find_service(const ServiceReport& other) const;

  friend bool operator==(const NodeReport&, const NodeReport&) = default;
};

[[nodiscard]] std::string encode_report(const NodeReport& report);
/// Returns nullopt if the message is malformed. Fields of later versions are ignored.
[[nodiscard]] std::optional<NodeReport> decode_report(ByteView message);

}  // namespace quorate::health
