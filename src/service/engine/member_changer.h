#pragma once
// Changes of the group's membership. The leader plans and appends them, one at a time. The node that received the
// client's request responds. The diagram shows a request's stages: on the left at a node that forwards it, on the right
// at the leader. The barrier is a wait for a read round.
//
//             forwarded                leads: planned         appended       committed, not joint
//   waiting ------------> forwarded    waiting --------> proposed ------> proposed ------> completed (another node's)
//      ^ refused, not sent |               ^ refused for now |                          \-> barrier -> completed
//      +-------------------+               +-----------------+
//
// Invariants:
//   1. A change is sent to another node, or given to the core, a second time only if the first try was certainly not
//      appended.
//   2. Success means: the change is committed, the joint configuration is left, and the responding node has applied it.
//      If voters have left, no group that follows this one needs them any more.
//   3. This node has at most one change pending in its consensus core.
//   4. A new voter joins as a learner, and is promoted when it has caught up. Any later leader can do that, because the
//      pending promotion is recorded with the member's URLs in the membership.
//   5. The leader checks a client's permissions each time it plans the change, against a state that includes all
//      committed entries.
// Owned by the group's service, on the loop.

#include <optional>
#include <string_view>
#include <vector>

#include "service/change_request.h"
#include "service/change_safety_checks.h"
#include "service/engine/engine_context.h"
#include "service/engine/linearizable_reads.h"
#include "service/engine/service_transport.h"

namespace quorate::service {

class MemberChanger {
 public:
  MemberChanger(EngineContext& context, ServiceTransport& transport, Reads& reads)
      : context_(context), transport_(transport), reads_(reads) {}

  Ticket submit(MemberChange change, Instant deadline, ResponseCallback to);
  /// Called when the barrier read that follows a change has succeeded.
  void on_confirmed(Request& request);
  void on_deadline(Request& request);

  // Events of the replica.
  void on_role_changed();
  void on_configuration_changed(const consensus::ConfigurationChanged& change);
  void on_refused_by_core(RequestId request_id, consensus::ReconfigureRefusal reason);
  /// Handles a proposal that the core has dropped. Returns false if `request_id` is not a membership change.
  bool on_dropped(RequestId request_id, consensus::Dropped::Outcome outcome);
  void retry();
  [[nodiscard]] bool has_waiting() const { return !waiting_.empty() || !joining_.empty() || !done_.empty(); }

  // Messages between the services of the group's nodes.
  void on_query(NodeId from, Incarnation incarnation, const Item& item, const Buffer& message);
  void on_response(Request& request, const Item& item);
  void on_refused(Request& request, const Item& item);

 private:
  /// The membership change that was given to the consensus core and is still in progress.
  struct Active {
    Ticket ticket = 0;     ///< the request that waits for the change; 0 if none
    RequestId request_id;  ///< identifies the change submitted to the core; none if there is no such change
    consensus::Membership target;
    LogIndex appended;  ///< the log index of the change; none: not appended yet
    Term term;          ///< the leader's term when the change was proposed
  };

  void route(Request& request);
  void plan(Request& request);
  [[nodiscard]] MemberView current_view() const;
  void transfer_to(NodeId successor);
  void propose(MemberPlan next, Ticket ticket);
  void note_joining();
  /// Promotes a new voter that joined as a learner, once it has caught up.
  void promote_joining();
  void wait(Request& request);
  /// Completes forwarded changes whose leader was deposed and cannot respond. The committed membership shows whether
  /// they happened.
  void settle_forwarded();
  /// Completes the changes that wait for a barrier read. Called after this node was removed, when no such read can
  /// succeed any more.
  void settle_confirming();
  [[nodiscard]] bool has_left(const consensus::Membership& members) const;
  /// Responds to each membership change request once the node's other groups have made the same change.
  void respond_to_finished();
  [[nodiscard]] bool have_groups_followed(Instant since) const;
  [[nodiscard]] std::vector<FollowingGroup> following() const;
  /// Completes a request whose change has taken effect.
  void succeed(Request& request);
  void fail(Request& request, Outcome reason, std::string_view text = {});
  void refuse_no_leader(Request& request);
  [[nodiscard]] Request* end_active();

  EngineContext& context_;
  ServiceTransport& transport_;
  Reads& reads_;
  Active active_;
  std::vector<Ticket> waiting_;
  /// Changes that took effect in this group and wait for the other groups to follow.
  std::vector<Ticket> done_;
  /// The last committed membership; none if no configuration was committed since startup.
  std::optional<consensus::Membership> committed_;
  std::optional<Instant> transferred_;  ///< when this node last tried to transfer leadership
  std::vector<NodeId> joining_;         ///< on the leader: learners that will become voters
};

}  // namespace quorate::service
