#pragma once
// Checks RG-6: a majority of a range's committed voters have a copy of the range on disk. A voter has a copy if its
// replica has all entries that the range has applied. Until a range created by a split has committed an entry, a
// replica of its parent also counts as a copy, if it has the split in its log.
//
// A server that is down counts, and so does one that a fault has damaged: only data that a node discards voluntarily
// can break the rule.
// Owned by the range observer.

#include <map>
#include <set>
#include <string>
#include <utility>

#include "ranges/sim/checker.h"
#include "ranges/sim/key_space_service.h"

namespace quorate::ranges::simulated {

class CopyCheck {
 public:
  explicit CopyCheck(const Cluster& cluster) : cluster_(cluster) {}

  void on_command_applied(const AppliedCommand& applied);
  void on_records_lost(NodeId server) { without_records_.insert(server); }
  /// Checks that a majority of the range's voters have its keys (RG-6). Returns the violation, or an empty string. Call
  /// it only between simulator events.
  [[nodiscard]] std::string check(const Descriptor& range);

 private:
  struct Origin {
    RangeId parent;
    LogIndex split;
  };

  /// True if the server has the entries of `range` up to `index`, or can get them from its own disk.
  [[nodiscard]] bool has(const Server& server, RangeId range, LogIndex index);

  const Cluster& cluster_;
  std::map<RangeId, Origin> origins_;
  std::map<RangeId, LogIndex> applied_;
  std::set<std::pair<NodeId, RangeId>> damaged_;
  std::set<NodeId> without_records_;
};

}  // namespace quorate::ranges::simulated
