#pragma once
// A member's part in the recovery of a cluster that has lost a majority of its voters. It applies to the groups that
// span all members, and not to ranges (docs/internals/design/recovery.md#quorum-loss).
//
// It is a file in the data directory, and takes effect when the node starts. Each survivor gets it twice:
//
//   frozen     The node has a new cluster id, and does not start these replicas. So their logs cannot change.
//   released   One survivor per group, the source, appends a membership in which it is the only voter.
//
// Invariants:
//   1. A source appends that entry only at the planned end of its log, and therefore once.
//   2. A replica campaigns only with a log that is more recent than the planned end. No survivor had such a log while
//      it was frozen, so each leader descends from the source's entry.
// Values, and blocking functions. Format: docs/internals/formats/data_directory.md.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "consensus/contract/membership_codec.h"
#include "env/files.h"

namespace quorate::group {

struct QuorumRecovery {
  struct Source {
    GroupId group{};
    NodeId node{};
    EntryId end{};  ///< the last entry of its log, which is the most recent one of all survivors

    friend bool operator==(const Source&, const Source&) = default;
  };

  ClusterId cluster{};                   ///< the new id
  std::uint64_t former_cluster_ids = 0;  ///< this many ids directly below `cluster` are earlier ones
  /// Sorted by id. A survivor with `will_vote` gets its vote back once it has caught up.
  std::vector<consensus::MemberUrls> survivors{};
  std::vector<NodeId> lost{};     ///< sorted; also those of earlier recoveries
  std::vector<Source> sources{};  ///< empty while frozen; the first is that of the membership group
  /// The range tables may have lost allocations of ids. So each key space leaves out its first ids, up to this many.
  std::uint64_t used_range_ids = 0;

  [[nodiscard]] bool is_frozen() const { return sources.empty(); }
  /// True if `id` is the new cluster id, or an earlier one of the same cluster.
  [[nodiscard]] bool covers(ClusterId id) const { return cluster.value() - id.value() <= former_cluster_ids; }
  [[nodiscard]] bool has_survivor(NodeId node) const;
  /// Null if the group has none.
  [[nodiscard]] const Source* source_of(GroupId group) const;
  /// Invariant 2, for a replica whose log ends with `last`.
  [[nodiscard]] bool allows_campaign(GroupId group, EntryId last) const;
  /// The content of the entry that a source appends.
  [[nodiscard]] consensus::Configuration configuration_of(const Source& source) const;

  friend bool operator==(const QuorumRecovery&, const QuorumRecovery&) = default;
};

[[nodiscard]] std::string encode_quorum_recovery(const QuorumRecovery& recovery);
/// Returns nullopt if the bytes are empty or malformed.
[[nodiscard]] std::optional<QuorumRecovery> decode_quorum_recovery(ByteView bytes);

/// Returns the stored recovery, unless there is none or it does not cover `cluster`. It is in force only once the
/// member has taken its cluster id.
[[nodiscard]] Result<std::optional<QuorumRecovery>> read_quorum_recovery(env::FileSystem& files, ClusterId cluster);
/// Replaces the stored recovery, atomically and durably.
[[nodiscard]] Status write_quorum_recovery(env::FileSystem& files, const QuorumRecovery& recovery);

}  // namespace quorate::group
