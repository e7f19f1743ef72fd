#pragma once
// Checks RG-11: a node gives up a replica's data only if a current range has it, also after a rollback of disks.
//
// The check knows nothing of lineages and proofs. It follows markers: raw keys that are written once and never deleted.
//   1. If a node erases a replica, each of its markers has reached the range that the node's table lists for that key.
//      That is, some replica has stored the marker while it had the listed descriptor.
//   2. A snapshot has each marker that the replica had within the snapshot's bounds.
// An operator's deletion is exempt. Owned by the range observer.

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "ranges/sim/key_space_service.h"

namespace quorate::ranges::simulated {

/// A marker that sorts directly after `key`. No two writes of a run may use the same number.
[[nodiscard]] std::string marker_after(const std::string& key, std::uint64_t number);

class ErasureCheck {
 public:
  explicit ErasureCheck(Cluster& cluster) : cluster_(cluster) {}

  void on_command_applied(const Server& server, const RangeStateMachine& replica, const Request& request,
                          const Reply& reply);
  void on_configured(const Server& server, const RangeStateMachine& replica) { note_markers(server, replica); }
  /// The replica has loaded its records, at its start or from a snapshot.
  void on_recovered(const Server& server, const RangeStateMachine& replica);
  void on_erased(const Server& server, RangeId range);
  void on_process_ended(const Server& server);
  /// Deletes a replica that is set aside, as an operator does.
  [[nodiscard]] Status delete_set_aside(KeySpace& key_space, RangeId range);

 private:
  using Markers = std::set<std::string>;

  void note_markers(const Server& server, const RangeStateMachine& replica);

  Cluster& cluster_;
  bool has_markers_ = false;  ///< until then, no replica is scanned
  bool is_operator_deleting_ = false;
  std::map<std::pair<NodeId, RangeId>, Markers> stored_;  ///< of the running replicas
  std::map<std::string, Markers> reached_;                ///< by encoded descriptor
};

}  // namespace quorate::ranges::simulated
