#pragma once
// A member's report for the recovery of a lost quorum: its logs, its links, and its part in a recovery so far. It
// needs no leader. Values. Format: docs/internals/formats/operator_calls.md.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cluster/recovery/log_copy.h"
#include "group/quorum_recovery.h"

namespace quorate::cluster {

struct Survey {
  /// The replica of a group that spans all members. Independent slots are not encoded: see `objection`.
  struct Log : LogCopy {
    GroupId group{};
    std::string name{};
    LogIndex applied{};
    bool has_leader = false;
  };
  struct Member {
    NodeId node{};
    std::string name{};
    std::string peer_urls{};
    std::vector<std::string> client_urls{};
    bool will_vote = false;             ///< see consensus::MemberUrls
    bool is_linked = false;             ///< also true for the reporting member itself
    bool has_other_cluster_id = false;  ///< it responds on its peer URL, but is refused for that reason
  };

  ClusterId cluster{};
  NodeId node{};
  std::string name{};
  std::string objection{};  ///< why it cannot take part in a recovery, and what to do; empty if it can
  std::vector<Member> members{};
  std::vector<Log> logs{};                          ///< not empty; the first is that of the membership group
  std::optional<group::QuorumRecovery> recovery{};  ///< the one that has set `cluster`
  std::uint64_t used_range_ids = 0;                 ///< see used_range_ids_of()

  [[nodiscard]] bool is_frozen() const { return recovery && recovery->is_frozen(); }
  /// These two return null if there is none.
  [[nodiscard]] const Log* log_of(GroupId group) const;
  [[nodiscard]] const Member* find(NodeId member) const;
};

/// The ids of a key space's ranges begin after a multiple of this.
inline constexpr std::uint64_t kRangeIdsPerKeySpace = 1'000'000'000;
/// More ids than the splits can have that no survivor has applied yet.
inline constexpr std::uint64_t kRangeIdsOfLoggedSplits = 100'000;

[[nodiscard]] std::string encode_survey(const Survey& survey);
/// Returns nullopt if the bytes are malformed.
[[nodiscard]] std::optional<Survey> decode_survey(ByteView bytes);

}  // namespace quorate::cluster
