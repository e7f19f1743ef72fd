#pragma once
// A node's record of the recent elections of one group, each with the cause that this node saw.
//
// Invariants:
//   1. An election is recorded when a leader of a later term is known. A campaign that changes nothing is not.
//   2. A node records only what it saw itself. election_findings.h combines the records of all members.
//   3. Some causes show only afterwards, such as a restart or the end of a stall. So a record's cause can still rise.
// Pure: the caller has the clock, and its time must not decrease. Owned by the node. Nothing is written to disk.

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <vector>

#include "base/time.h"
#include "consensus/contract/effect.h"
#include "net/peer/mesh.h"
#include "node/health/report.h"

namespace quorate::health {

class ElectionLog {
 public:
  static constexpr Duration kMemory = std::chrono::minutes(15);
  static constexpr std::size_t kMaxElections = 256;

  /// The measurements since the last call of observe().
  struct Reading {
    Duration longest_sync{};
    Duration lateness{};  ///< how late the loop ran the timer for this reading
    std::span<const peer::LinkStatus> links{};
  };

  ElectionLog(NodeId self, Duration election_timeout) : self_(self), election_timeout_(election_timeout) {}

  void on_role_changed(Instant now, const consensus::RoleChanged& change, std::span<const peer::LinkStatus> links);
  /// Call it once a second.
  void observe(Instant now, const Reading& reading);
  /// The elections within kMemory for which this node knows a cause, oldest first.
  [[nodiscard]] std::vector<Election> recent(Instant now) const;

 private:
  struct Loss {
    Election election;
    Instant at;  ///< when this node lost the leader
    /// The leader's incarnation then. None once it is known whether the leader has restarted.
    Incarnation incarnation{};
    bool has_successor = false;
  };
  /// The time in which a stall of this node explains the end of its leadership.
  struct Stall {
    Instant from;
    Instant until;
  };

  void add_loss(Instant now, const consensus::RoleChanged& change, std::span<const peer::LinkStatus> links);
  void note_stall(Instant now, Duration length, ElectionCause cause);
  void check_restart(Instant now, std::span<const peer::LinkStatus> links, Loss& loss) const;

  const NodeId self_;
  const Duration election_timeout_;
  NodeId leader_;                                       ///< none while no leader is known
  Term term_;                                           ///< the term of the last known leader
  std::vector<Loss> losses_;                            ///< oldest first; only the last may lack a successor
  std::map<ElectionCause, Stall> stalls_;               ///< the last one of each kind
  std::map<NodeId, std::uint64_t> closed_connections_;  ///< of each link, when it was last seen up
  std::uint64_t late_heartbeats_ = 0;                   ///< of all links, at the last reading
};

}  // namespace quorate::health
