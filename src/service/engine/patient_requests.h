#pragma once
// A request is patient if its caller sets no deadline, and its service slows clients instead of refusing them. It does
// not time out while it only waits for this member to receive or apply committed entries. Otherwise it times out as
// usual.

#include "service/engine/engine_context.h"

namespace quorate::service {

/// How often an overdue patient request is checked. Its first deadline is this much later than any other client's.
[[nodiscard]] inline Duration recheck_interval(const ServiceConfig& config) { return config.election_timeout / 10; }

[[nodiscard]] inline bool is_patient(const EngineContext& context, const Request& request) {
  return context.state.slows_clients() && !request.is_internal && !request.is_local &&
         request.deadline - request.began >= context.config.request_timeout + recheck_interval(context.config);
}

/// Call it for a request that the table has reported as due. Returns false if it must time out now.
[[nodiscard]] inline bool extend_if_patient(const EngineContext& context, Request& request, Instant now) {
  constexpr int kMaxTimeouts = 6;  // by default, a little more than ZooKeeper's longest session timeout
  const bool may_wait = is_patient(context, request) && context.leadership.has_leader() &&
                        now - request.began < kMaxTimeouts * context.config.request_timeout;
  const bool makes_progress =
      context.replica->applied() < context.replica->committed() || context.serving().waits_for_link();
  if (may_wait && makes_progress) {
    request.deadline = now + context.config.election_timeout;  // it may need a round trip after the last entry
  }
  return may_wait && now < request.deadline;
}

}  // namespace quorate::service
