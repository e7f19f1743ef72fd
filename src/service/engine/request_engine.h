#pragma once
// Serves the requests of one group's service on one node, independent of its state machine.
//
//   - Writes go to the leader: proposed here if this node leads, otherwise forwarded once. They complete when THIS node
//     has applied them.
//   - Linearizable reads take a read-index round. Serializable reads are served immediately.
//   - Leases and sessions are renewed at the leader, without a log entry.
//   - Membership changes are planned and appended by the leader.
// A write that may have been appended is never sent again. Its outcome is unknown, and the response says so
// (Response::may_be_appended).
//
// Invariants:
//   1. Every accepted request is completed exactly once, by its deadline at the latest, and never reentrantly.
//   2. A write succeeds only after this replica has applied it.
//   3. Queues are bounded; when they are full, requests get `too_many_requests`.
// Timers run only while something waits, so an idle group costs nothing.
// Owned by the group's service, on the node's loop.

#include <cstddef>
#include <vector>

#include "env/timer.h"
#include "group/host/host.h"
#include "group/state_machine/command.h"
#include "service/engine/abandoned_requests.h"
#include "service/engine/engine_context.h"
#include "service/engine/leadership_transfer.h"
#include "service/engine/lessor.h"
#include "service/engine/linearizable_reads.h"
#include "service/engine/member_changer.h"
#include "service/engine/service_transport.h"
#include "service/engine/write_router.h"
#include "service/serving/served_group.h"

namespace quorate::service {

class RequestEngine final : public group::GroupEvents, private ServiceTransportEvents, private ServedGroup {
 public:
  /// The state that a read is served from.
  enum class ReadConsistency : std::uint8_t {
    linearizable,  ///< a state that includes everything committed before the read arrived
    serializable,  ///< this member's local state, once it has caught up
  };

  explicit RequestEngine(EngineContext& context);
  ~RequestEngine() override;
  RequestEngine(const RequestEngine&) = delete;
  RequestEngine& operator=(const RequestEngine&) = delete;

  /// Connects the engine to its replica. Call before Host::start().
  void attach(group::Replica& replica);

  // ---- requests. `kind` is the service's own kind of command or read.
  /// Submits a client's write. With `while_behind`, the write is accepted even while this member is far behind the
  /// others.
  Ticket write(std::uint8_t kind, Buffer request, Instant deadline, ResponseCallback to, bool while_behind = false);
  /// Submits a write that the service itself issues. It is exempt from the request limits.
  void write_internal(std::uint8_t kind, Buffer request, ResponseCallback to);
  Ticket read(std::uint8_t kind, Buffer request, ReadConsistency from, Instant deadline, ResponseCallback to);
  /// Renews a lease or session if `how` is RequestKind::renew, or queries its TTL if it is RequestKind::time_to_live.
  /// ServiceState::id_in() extracts the lease or session id from `query`.
  Ticket query_expiry(RequestKind how, Buffer query, Instant deadline, ResponseCallback to);
  /// Completes when a read with this consistency could be served, but reads no data.
  Ticket barrier_read(ReadConsistency from, Instant deadline, ResponseCallback to);
  Ticket move_leader(NodeId to, Instant deadline, ResponseCallback to_whom);
  Ticket change_members(MemberChange change, Instant deadline, ResponseCallback to);
  /// Proposes a membership that the caller has planned itself, on the leader. The replica's status shows the result.
  void reconfigure(consensus::Membership target) {
    context_.replica->reconfigure(context_.requests.new_request_id(), std::move(target), {});
  }
  /// Fails a request without starting it.
  Ticket refuse(Outcome outcome, FailureCode failure, ResponseCallback to);
  /// Cancels the request: its callback will not be called. Returns true if it is a write that may still take effect
  /// (Response::may_be_appended); false for an unknown ticket.
  bool abandon(Ticket ticket);
  /// Completes all waiting requests with `stopped`, and refuses new ones.
  void shut_down();

  [[nodiscard]] RequestStats stats() const;
  /// See ServiceConfig::first_sequence.
  [[nodiscard]] std::uint64_t last_sequence() const {
    return std::max(context_.requests.last_sequence(), transport_.last_sequence());
  }
  /// A request is pending until its callback is called, or until it is abandoned.
  [[nodiscard]] bool is_pending(Ticket ticket) const { return context_.requests.find(ticket) != nullptr; }
  [[nodiscard]] std::size_t pending() const { return context_.requests.size(); }
  [[nodiscard]] std::size_t pending_bytes() const { return context_.requests.bytes(); }
  /// True if the write is pending, and may take effect even if it is abandoned.
  [[nodiscard]] bool may_be_appended(Ticket ticket) const {
    const Request* const request = context_.requests.find(ticket);
    return request != nullptr && request->may_be_appended();
  }
  /// True if the write may have been lost with a leader or a link. The engine never sends it again. A caller whose
  /// command is idempotent may abandon it and write it again.
  [[nodiscard]] bool may_be_lost(Ticket ticket) const;
  /// True if the write was forwarded to the current leader, and their link has stayed up. It is probably only queued.
  [[nodiscard]] bool is_on_its_way(Ticket ticket) const;

  // ---- called by the state machine as it applies commands
  /// True if a request here waits for the result of this command.
  [[nodiscard]] bool wants_reply(const group::RequestOrigin& origin) const;
  /// Call when a command was applied. Returns the request that waits for its result, or null. The service then calls
  /// complete(), now or later.
  [[nodiscard]] Request* on_applied(const group::RequestOrigin& origin);
  void complete(Request& request, Response response) { writes_.on_applied(request, std::move(response)); }
  /// Finds a read that the service completes asynchronously. Null if the read has been completed or abandoned
  /// meanwhile.
  [[nodiscard]] Request* find_waiting(Ticket ticket) { return context_.requests.find_waiting(ticket); }
  void on_state_replaced() { writes_.on_state_replaced(); }
  [[nodiscard]] Lessor& expiry() { return expiry_; }
  [[nodiscard]] const Lessor& expiry() const { return expiry_; }

  /// True if this node is a learner that stays one until an operator promotes it. False for a node that was added as a
  /// voter, even while it is still catching up and has no vote yet.
  [[nodiscard]] bool is_learner() const;

  // group::GroupEvents
  void on_role_changed(const consensus::RoleChanged& change) override;
  void on_dropped(RequestId request_id, consensus::Dropped::Outcome outcome) override;
  void on_term_applied(Term term) override;
  void on_read_ready(RequestId request_id) override;
  void on_service_message(NodeId from, Buffer message) override;
  [[nodiscard]] ByteView pending_request(const group::RequestOrigin& origin) const override;
  void on_peer_down(NodeId node) override;
  void on_configuration_changed(const consensus::ConfigurationChanged& change) override;
  void on_reconfiguration_refused(RequestId request_id, consensus::ReconfigureRefusal reason) override;
  [[nodiscard]] bool has_local_readers() const override { return context_.local_readers > 0; }
  void on_snapshot_event(const group::SnapshotEvent& event) override {
    context_.stats.sent_snapshots += event.what == group::SnapshotEvent::What::sent ? 1 : 0;
  }

 private:
  // ServiceTransportEvents
  void on_item(NodeId from, Incarnation incarnation, const Item& item, const Buffer& message) override;
  void on_reachable(NodeId node) override;
  void on_not_sent(NodeId to, const Item& item) override;

  // ServedGroup
  [[nodiscard]] const ServingState& serving() const override { return context_.serving(); }
  [[nodiscard]] std::optional<LogIndex> poll_visible_index() override {
    return context_.state.poll_visible_index(context_.replica->applied());
  }
  void on_tick(const ServingFacts& facts) override;

  void unregister();
  void refuse_waiting_reads();
  /// Starts a linearizable read once there is a leader. When that read completes, this replica counts as caught up.
  void begin_catch_up();
  void note_caught_up();
  Ticket add_read(RequestKind kind, std::uint8_t operation, Buffer request, ReadConsistency from, Instant deadline,
                  ResponseCallback to);
  /// Called when the ReadIndex of a membership change, or of a lease or session request, has succeeded.
  void on_confirmed(std::uint64_t, Request& request);
  /// Starts the timers if something waits for them. Call it after any step that may have made a request wait.
  void arm_timers();
  void on_deadline_timer(std::uint64_t);
  void on_retry_timer(std::uint64_t);

  EngineContext& context_;
  ServiceTransport transport_;
  WriteRouter writes_;
  Reads reads_;
  Lessor expiry_;
  LeadershipTransfer transfer_;
  MemberChanger member_changer_;
  AbandonedRequests abandoned_{context_};
  env::Timer deadline_timer_{context_.loop, Callback<>::to<&RequestEngine::on_deadline_timer>(this)};
  env::Timer retry_timer_{context_.loop, Callback<>::to<&RequestEngine::on_retry_timer>(this)};
  Ticket catch_up_read_ = 0;  ///< 0 until begin_catch_up() has started it
  std::vector<Ticket> due_;   ///< scratch space for on_deadline_timer(), kept to reuse its allocation
};

}  // namespace quorate::service
