#pragma once
// The settings of a node's host, for all of its groups. A value type.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "consensus/contract/core.h"
#include "group/snapshot_limits.h"
#include "net/peer/mesh.h"
#include "wal/log.h"

namespace quorate::group {

struct HostConfig {
  peer::MeshConfig mesh;  ///< the host fills in `mesh.peers` from the member URLs
  /// The members' URLs, as far as they are known before the log is read.
  std::vector<consensus::MemberUrls> member_urls;
  wal::LogOptions log;
  std::string log_directory = "log";
  std::string known_incarnations_file = "met_lives";
  /// Longest delay before applied records are written to the engine.
  Duration engine_write_interval = std::chrono::milliseconds(10);
  Duration engine_flush_interval =
      std::chrono::milliseconds(5000);  ///< longest delay until written records are durable, under load
  /// Limit for the proposals of all groups together; above it, proposals fail with `busy`.
  std::size_t max_uncommitted_bytes = 64U << 20;
  std::size_t max_unsynced_bytes = 64U << 20;  ///< limit for unsynced log bytes; above it, proposals fail with `busy`
  std::uint64_t apply_slice_work = 2048;       ///< initial estimate of the work per slice; see ReplicaLimits
  // The log that is retained for followers and backups: see retention/log_retention.h.
  /// A disconnected member that lacks more entries of a group gets a snapshot.
  std::uint64_t log_tail_entries = 1'000'000;
  /// This much log is kept regardless of age and disk space. The groups share it evenly.
  std::uint64_t log_tail_bytes = 64U << 20;
  /// The node's log is full at either of these limits. The number of entries bounds its memory.
  std::uint64_t log_catch_up_entries = 1'000'000;
  std::uint64_t log_catch_up_bytes = 2ULL << 30;
  /// How long more than the tail is kept for an absent reader. A restart of this node starts the time again.
  Duration log_retention = std::chrono::hours(3);
  /// True if the record store was damaged and has been moved aside. A replica whose log prefix was discarded cannot
  /// rebuild its state by replay. With this flag it starts empty and gets the state from other members; without it,
  /// recovery fails.
  bool records_quarantined = false;
  bool force_new_cluster = false;  ///< make this node the only member of its groups; see force_new_cluster.h
  /// With force_new_cluster: also records that change as committed, which works with every protocol. The former members
  /// keep their links until the next start, so this start must have no network. A replica that has never received
  /// its group's state is left as it is.
  bool commits_forced_change = false;
  Duration scrub_interval{};  ///< interval at which log and records are scrubbed; 0: never
  SnapshotLimits snapshots;
  std::uint64_t snapshot_bytes_per_second = 0;  ///< rate limit for all snapshots that the node sends; 0: by load
  /// The disk space that the node keeps free (conditions/disk_reserve.h); 0: none. If unset, it is a quarter of the
  /// disk, and at most 2 GiB.
  std::optional<std::uint64_t> disk_reserve_bytes{};
  /// If the state machines hold more memory than this, the node behaves as if its disk were full. 0: no limit.
  std::uint64_t max_data_memory_bytes = 0;
  /// Among healthy voters, one with the highest priority leads (conditions/leader_policy.h). If unset, it is 1, and the
  /// node does not give up leadership for being slow. Needs peer::MeshConfig::gossips.
  std::optional<std::uint32_t> leader_priority{};
};

}  // namespace quorate::group
