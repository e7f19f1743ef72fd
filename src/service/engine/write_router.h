#pragma once
// Tracks writes from submission to completion. They are proposed here if this replica leads, otherwise forwarded to the
// leader's service. They complete when this replica has applied them.
//
//             leader, capacity                   applied here
//   waiting ----------------> proposed ----------------------------> completed
//      |  ^ link, capacity       | dropped: unknown                      ^
//      |  +--- dropped: never ---+----------------> unknown -------------+ (or the deadline)
//      |  +--- refused, not sent, a later term began ---+
//      +----------------> forwarded --------------------+
//         other leader
//
// Invariants:
//   1. A write is given to a core or to another node a second time only if it was certainly not appended and never will
//      be.
//   2. A write succeeds only after this replica has applied it.
//   3. A forwarded write is proposed at most once here, and never forwarded again.
// "A later term began": a write is forwarded for one term, and the leader of any other term refuses it. When this
// replica has applied an entry of a later term, the write is not in the log and can never get there. So when a leader
// hangs or fails, clients of its followers wait for the election but get no error.
// Owned by the group's service, on the loop.

#include <deque>
#include <vector>

#include "group/state_machine/command.h"
#include "service/engine/costly_command_gate.h"
#include "service/engine/engine_context.h"
#include "service/engine/service_transport.h"
#include "service/growth_in_flight.h"

namespace quorate::service {

class WriteRouter {
 public:
  WriteRouter(EngineContext& context, ServiceTransport& transport) : context_(context), transport_(transport) {}

  /// Submits a client's validated write. If it cannot be appended, the response is queued immediately.
  Ticket submit(std::uint8_t kind, Buffer request, Instant deadline, ResponseCallback to);
  /// Submits a write that the service itself issues, exempt from the request limits. If `term` is set, the write is
  /// never forwarded, is proposed only in that term, and has no deadline.
  void submit_internal(std::uint8_t kind, Buffer request, Instant deadline, Term term, ResponseCallback to);

  /// Called when this replica has applied the write `request`.
  void on_applied(Request& request, Response response);
  /// Handles a proposal that the core dropped. False if `request_id` does not belong to a write.
  bool on_dropped(RequestId request_id, consensus::Dropped::Outcome outcome);
  void on_role_changed();
  /// Call it for each membership that is appended or committed.
  void on_configuration_changed(const consensus::Membership& members) { members_ = members; }
  /// See group::GroupEvents::on_term_applied().
  void on_term_applied(Term term);
  /// Called when a snapshot has replaced the state. The snapshot may already include writes that are pending here.
  void on_state_replaced();
  void on_deadline(Request& request);
  /// Retries all waiting writes: there may be a leader, a link or capacity now.
  void retry_waiting();
  [[nodiscard]] bool has_waiting() const { return !waiting_.empty(); }

  // Messages between the services of the group's nodes.
  void on_forwarded(NodeId from, Incarnation incarnation, const Item& item);
  void on_refused(Request& request, const Item& item);
  void on_not_sent(Request& request, const Item& item);

 private:
  /// A write that another node forwarded and this node proposed. It is remembered for a while, so that the origin can
  /// be sent a refusal if the core drops the proposal.
  struct ForwardedWrite {
    RequestId request_id;
    NodeId origin;
    Incarnation incarnation;
    std::uint64_t number = 0;
    std::uint64_t attempt = 0;
    Instant proposed;
  };
  static constexpr std::size_t kMaxForwardedWrites = 65'536;

  /// True if this node's applied index is too far behind to accept client writes (etcd's gap of 5,000 entries).
  [[nodiscard]] bool is_behind() const;
  [[nodiscard]] bool is_too_early(const Request& request) const;
  [[nodiscard]] bool lacks_space(std::uint8_t kind, ByteView request, group::WriteKind growth) const;
  [[nodiscard]] bool is_leaving(NodeId member) const;
  void route(Request& request);
  void propose(Request& request);
  /// Proposes a command. False if the service or the replica cannot take it now.
  [[nodiscard]] bool try_propose(RequestId request_id, const group::CommandHeader& header, ByteView request,
                                 NodeId from, bool is_internal);
  void forward(Request& request, NodeId leader);
  void wait(Request& request);
  void refuse(NodeId to, Incarnation incarnation, const Item& item, Refusal reason);
  void drop_old_forwarded_writes(Instant now);

  EngineContext& context_;
  ServiceTransport& transport_;
  std::vector<Ticket> waiting_;                  ///< writes to (re)send, oldest first; some may have ended
  std::deque<ForwardedWrite> forwarded_writes_;  ///< sorted by request_id
  GrowthInFlight in_flight_;
  CostlyCommandGate costly_;
  consensus::Membership members_;  ///< the latest in the log, which may not be in effect yet
  Term counted_term_;  ///< the term of `in_flight_`, `costly_` and `members_`; none if they must be restarted
};

}  // namespace quorate::service
