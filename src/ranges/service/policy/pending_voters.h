#pragma once
// Decides, on a range's leader, which voters are pending: they do not count as copies, because they lack entries that
// the leader has had for an election timeout. A short delay does not make a voter pending, and neither does a new
// leader's unknown match index. TiKV calls them pending peers.
//
// A plain value type, without I/O.

#include <algorithm>
#include <span>
#include <utility>
#include <vector>

#include "base/time.h"
#include "consensus/contract/core.h"

namespace quorate::ranges {

class PendingVoters {
 public:
  /// `inherited`: the voters that the previous leader reported as pending (lagging).
  explicit PendingVoters(std::span<const NodeId> inherited) : pending_(inherited.begin(), inherited.end()) {}

  /// Recomputes voters(). Returns all voters that lag or are being repaired, even if they have not lagged for `timeout`
  /// yet. The caller must check these again later.
  [[nodiscard]] std::vector<NodeId> update(Instant now, Duration timeout, const consensus::CoreStatus& status,
                                           std::span<const consensus::MemberProgress> progress) {
    if (recent_.is_none() || now >= recent_since_ + timeout) {
      overdue_ = std::exchange(recent_, status.last);
      recent_since_ = now;
    }
    const std::vector<NodeId> before = std::exchange(pending_, {});
    std::vector<NodeId> behind;
    for (const consensus::MemberProgress& member : progress) {
      if (status.membership.is_voter(member.node) && (member.is_in_repair || member.match < status.last)) {
        behind.push_back(member.node);
        const bool was_pending = std::ranges::count(before, member.node) != 0;
        if (member.is_in_repair || member.match < (was_pending ? recent_ : overdue_)) {
          pending_.push_back(member.node);
        }
      }
    }
    return behind;
  }

  [[nodiscard]] const std::vector<NodeId>& voters() const { return pending_; }

 private:
  std::vector<NodeId> pending_;
  LogIndex overdue_;  ///< the leader has had this entry for at least update()'s `timeout`
  LogIndex recent_;   ///< the leader's last index at `recent_since_`
  Instant recent_since_;
};

}  // namespace quorate::ranges
