#pragma once
// The members of the cluster. One group decides about them, and all other groups of a node follow it (node/roster.h).
//
// Implemented by the service of that group. On the node's loop.

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "consensus/contract/core.h"
#include "service/answer.h"
#include "service/members/change.h"

namespace quorate::service {

class ClusterMembers {
 public:
  virtual ~ClusterMembers() = default;

  /// Changes the members; on any node. See service/members/members.h for the meaning of success.
  virtual Ticket change(MemberChange wanted, Instant deadline, AnswerTo to) = 0;
  /// A read round. After its success status() has every change that was committed before this call.
  virtual Ticket confirm(Instant deadline, AnswerTo to) = 0;
  /// No answer will be given.
  virtual void abandon(Ticket ticket) = 0;

  /// Of this node's replica of the group that decides.
  [[nodiscard]] virtual consensus::CoreStatus status() const = 0;
  /// The URLs of the present members.
  [[nodiscard]] virtual std::vector<consensus::MemberUrls> urls() const = 0;
  /// The present members and all former ones, as far as this node has executed the changes.
  [[nodiscard]] virtual std::set<NodeId> all_ids() const = 0;
  /// The name that the member has published at its start. Nothing if it has never started.
  [[nodiscard]] virtual std::optional<std::string> published_name(NodeId member) const = 0;
  /// True if the link of this node to `member` works. Always true for itself.
  [[nodiscard]] virtual bool is_linked(NodeId member) const = 0;
};

}  // namespace quorate::service
