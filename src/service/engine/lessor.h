#pragma once
// Handles a group's leases or sessions, which expire unless their clients renew them. Renewals and TTL queries go to
// the leader. It responds from memory after a ReadIndex round has confirmed its leadership. An expired lease or session
// is revoked by a command in the log.
//
// Invariants:
//   1. A renewal succeeds only on a node that a majority accepted as leader after the renewal arrived. Any later leader
//      gives the full TTL again, less the idle time that was logged since (E-03 to E-05 in
//      docs/internals/scenarios.md).
//   2. For each id at most one revoke command is in progress. That command has an effect only in the term of the leader
//      that saw the id expire.
//   3. The number of revoke commands in progress is bounded.
// Owned by the group's request engine, on the loop.

#include <optional>
#include <set>
#include <vector>

#include "env/timer.h"
#include "service/engine/engine_context.h"
#include "service/engine/lease_checkpoints.h"
#include "service/engine/linearizable_reads.h"
#include "service/engine/service_transport.h"
#include "service/engine/write_router.h"
#include "service/lease_expiry_times.h"

namespace quorate::service {

class Lessor {
 public:
  Lessor(EngineContext& context, ServiceTransport& transport, Reads& reads, WriteRouter& writes)
      : context_(context), transport_(transport), reads_(reads), writes_(writes) {}

  /// Submits a `renew` or `time_to_live` request. `bytes` is the service's own query, which names the lease or session.
  Ticket submit(RequestKind kind, Buffer bytes, Instant deadline, ResponseCallback to);
  /// Returns all lease or session ids in order of expiry; nullopt unless this node is the leader.
  [[nodiscard]] std::optional<std::vector<std::int64_t>> by_expiry() const;
  /// Returns the time until `id` expires; nullopt unless this node is the leader.
  [[nodiscard]] std::optional<std::chrono::milliseconds> remaining(std::int64_t id) const;

  /// Called when the state machine has created or removed a lease or session.
  void on_created(const Expiring& lease);
  void on_removed(std::int64_t id) {
    times_.remove(id);
    checkpoints_.on_removed(id);
  }
  void on_term_applied(Term term) { checkpoints_.on_term_applied(term); }

  /// Called when the read round of a renewal or TTL query has confirmed this node's leadership.
  void on_confirmed(Request& request);
  void on_deadline(Request& request);
  void on_role_changed();
  /// On the leader: starts the countdown of all of ServiceState::expiring(), as after an election.
  void restart();
  /// Retries the renewals and TTL queries that found no leader or have had no response for a while.
  void retry();
  [[nodiscard]] bool has_waiting() const { return !outside_.empty(); }
  void shut_down() { check_timer_.cancel(); }

  // Messages between the services of the group's nodes.
  void on_query(NodeId from, Incarnation incarnation, const Item& item, const Buffer& message);
  void on_response(Request& request, const Item& item, const Buffer& message);
  void on_refused(Request& request, const Item& item);

 private:
  void route(Request& request);
  void leave_outside(Request& request, Stage stage);
  void arm_check();
  void check(std::uint64_t);
  void end(std::int64_t id);
  void on_revoked(std::uint64_t id, const Response& response);

  EngineContext& context_;
  ServiceTransport& transport_;
  Reads& reads_;
  WriteRouter& writes_;
  LeaseExpiryTimes times_;
  LeaseCheckpoints checkpoints_{context_, reads_, writes_, times_};
  Duration check_interval_{};  ///< the delay with which `check_timer_` was armed
  bool is_primary_ = false;    ///< this node is the leader and tracks the expiry times
  Term primary_term_;
  std::set<std::int64_t> revoking_;  ///< ids with a revoke command in progress, from this term or an earlier one
  env::Timer check_timer_{context_.loop, Callback<>::to<&Lessor::check>(this)};
  std::vector<Ticket> outside_;  ///< queries that are waiting or were forwarded to another node
};

}  // namespace quorate::service
