#pragma once
// Shared by the classes of one group's service: configuration, clock, loop, replica and the known leader. The waiting
// requests and their responses are here too, but only the request engine's classes can use them.
//
// Invariant: every response goes through finish(), and the response queue then frees the request's slot. So each
// request is completed once.
// Owned by the group's service, which outlives the classes that use it; on the loop.

#include <utility>

#include "base/assert.h"
#include "base/trace.h"
#include "env/clock.h"
#include "env/loop.h"
#include "group/replica/replica.h"
#include "service/engine/leader_tracker.h"
#include "service/engine/response_queue.h"
#include "service/request_table.h"
#include "service/service_config.h"
#include "service/service_message.h"
#include "service/service_state.h"
#include "service/serving/serving_state.h"
#include "service/trace_points.h"

namespace quorate::service {

class ServiceTransport;

struct EngineContext {
  EngineContext(ServiceConfig the_config, GroupId the_group, NodeId the_self, Incarnation the_incarnation,
                const env::Clock& the_clock, env::Loop& the_loop, TraceSink& the_traces, ServiceState& the_state)
      : config(the_config),
        group(the_group),
        self(the_self),
        incarnation(the_incarnation),
        clock(the_clock),
        loop(the_loop),
        traces(the_traces),
        state(the_state),
        leadership(the_self, the_config.election_timeout),
        requests(the_config.max_pending_requests, the_config.max_pending_bytes, the_config.request_budget,
                 the_config.first_sequence),
        responses(the_clock, the_loop, requests, stats),
        serving_state(the_clock.now(), the_config.election_timeout, the_config.effective_max_lag()) {}

  void trace(TracePoint point, std::uint64_t a = 0, std::uint64_t b = 0) {
    traces.trace({consensus::trace_name<kTracePrefix>(point), a, b});
  }

  /// Completes `request` at the end of the loop iteration and frees its slot.
  void finish(Request& request, Response response);
  void finish(Request& request, Outcome outcome) { finish(request, Response{.outcome = outcome}); }
  /// True if binaries of this version can apply the command.
  [[nodiscard]] bool knows_command(std::uint8_t kind, ByteView request, Version version) const {
    const std::optional<Version> first = state.first_version_of(kind, request);
    return first && *first <= version;
  }
  /// Sets the number of watchers and client connections that are served from this member's local state.
  void set_local_readers(std::size_t count) {
    if (count > std::exchange(local_readers, count)) {
      replica->note_local_read();
    }
  }
  [[nodiscard]] const ServingState& serving() const { return serving_state; }
  /// These two are the ServingState's functions for the current time. A member that serves does not read the clock.
  [[nodiscard]] bool is_far_behind() const { return !serving().is_serving() && serving().is_far_behind(clock.now()); }
  [[nodiscard]] bool sends_clients_away() const {
    return !serving().is_serving() && serving().sends_clients_away(clock.now());
  }

  const ServiceConfig config;
  const GroupId group;
  const NodeId self;
  const Incarnation incarnation;
  const env::Clock& clock;
  env::Loop& loop;
  TraceSink& traces;
  ServiceState& state;
  group::Replica* replica = nullptr;  ///< set by attach()
  RequestStats stats;
  LeaderTracker leadership;
  bool is_stopped = false;

 protected:
  friend class Lessor;
  friend class LeaseCheckpoints;
  friend class LeadershipTransfer;
  friend class MemberChanger;
  friend class Reads;
  friend class RequestEngine;
  friend class WriteRouter;

  /// Fails the request and returns true if ServiceState::check_caller() refuses it.
  [[nodiscard]] bool refuse_if_unauthorized(Request& request);
  /// Adds a request that another node's service forwarded here. Null if the request table is full.
  [[nodiscard]] Request* accept_query(RequestKind kind, NodeId from, Incarnation from_incarnation, const Item& item,
                                      const Buffer& message);
  /// Sends a refusal to the node that forwarded the query. A refused query has had no effect.
  void refuse_query(NodeId from, Incarnation from_incarnation, const Item& item, Refusal reason);
  /// Delivers `response` to `to` at the end of the loop iteration. Abandoning the returned ticket cancels the callback.
  Ticket respond(ResponseCallback to, Response response);
  /// The effective deadline of a request that arrives now with the client's `deadline`.
  [[nodiscard]] Instant response_deadline(Instant deadline, bool waits_for_catch_up) const;

  ServiceTransport* transport = nullptr;  ///< for responses to requests of other nodes
  RequestTable requests;
  ResponseQueue responses;
  ServingState serving_state;
  std::size_t local_readers = 0;
};

}  // namespace quorate::service
